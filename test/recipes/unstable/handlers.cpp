#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/unstable.capnp.h"
#include "test/recipes/unstable/unstable.hpp"

namespace unstable {
namespace {

namespace sdk = troupe::sdk;
using client = Unstable::Client;

/// Returns the number of runs that have committed.
std::uint32_t run(sdk::txn& txn, std::string_view handler, std::string_view fault) {
  commit(fault);
  const auto runs = txn.ensure(txn.mount() / std::string{handler});
  txn.create_sequential(runs / "n-", {});
  return static_cast<std::uint32_t>(txn.child_count(runs));
}

void define(sdk::recipe& recipe) {
  recipe.serve(&client::runRequest, [](sdk::txn& txn, auto params, auto results) {
    results.setRuns(run(txn, "run", sdk::view_of(params.getFault())));
  });
  recipe.serve(&client::otherRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto fault = sdk::view_of(params.getFault());
    results.setRuns(run(txn, "other", fault));
    if (!fault.starts_with("end-")) return;
    txn.put(txn.mount() / "end", fault.substr(4));
    txn.watch_session();
  });
  recipe.serve(&client::armRequest, [](sdk::txn& txn, auto params, auto results) {
    results.setTimer(txn.set_timer("alarm", sdk::view_of(params.getFault()),
                                   {txn.now().ms + params.getDelayMs()}));
  });
  recipe.serve(&client::sendRequest, [](sdk::txn& txn, auto params, auto) {
    txn.send({sdk::view_of(params.getMount()), "fault", "1", sdk::view_of(params.getFault()), {}});
  });
  recipe.on_timer("alarm",
                  [](sdk::txn& txn, const std::string& fault) { run(txn, "alarm", fault); });
  recipe.on_message([](sdk::txn& txn, const troupe::recipe_message& message) {
    run(txn, "message", message.data);
  });
  recipe.on_change(
      [](sdk::txn& txn, const sdk::change& change) {
        const auto name = troupe::base_name(change.path);
        if (change.what == sdk::change::kind::created && name.starts_with("hook-"))
          run(txn, "hook", name.substr(5));
      },
      [](sdk::txn& txn) {
        for (const auto& name : txn.children(txn.mount(), 100))
          if (name.starts_with("hook-")) run(txn, "hook", name.substr(5));
      });
  recipe.on_session_end([](sdk::txn& txn, troupe::session_id) {
    if (const auto end = txn.find(txn.mount() / "end")) run(txn, "ended", end->data.view());
  });
  recipe.while_leading([](sdk::leader_context&) {
    commit("task");
    return std::make_unique<sdk::leader_task>();
  });
  recipe.guard_children([](sdk::txn&, const std::string& name) -> std::optional<std::string> {
    if (name.starts_with("guard-")) commit(name.substr(6));
    return std::nullopt;
  });
}

}  // namespace

void register_types(sdk::catalog& types) {
  types.add(sdk::recipe_type(
      {.name = "recipe.unstable", .summary = "Fails on request.", .define = define}));
}

}  // namespace unstable
