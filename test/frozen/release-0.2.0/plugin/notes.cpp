/// A recipe on the typed SDK of release 0.2.0, with records, waits, timers, batches and limits.
#include <cstdint>
#include <string>

#include <troupe/sdk/plugin.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/notes.capnp.h"

namespace notes {
namespace {

namespace sdk = troupe::sdk;
using methods = api::Notes::Client;

std::uint32_t store(sdk::txn& txn, const sdk::znode& node, capnp::Text::Reader text) {
  const auto previous = sdk::read_record<api::Note>(txn, node);
  const std::uint32_t edits = previous ? (*previous)->getEdits() + 1 : 1;
  sdk::write_record<api::Note>(txn, node, [&](auto note) {
    note.setText(text);
    note.setEdits(edits);
  });
  return edits;
}

void define(sdk::recipe& recipe) {
  const auto max_length = static_cast<std::uint64_t>(recipe.options().integer("max_length"));

  recipe.serve(&methods::writeRequest, [max_length](sdk::txn& txn, auto params, auto results) {
    const auto node = txn.mount() / params.getName();
    txn.require(node, troupe::permission_write);
    txn.require_room();
    txn.check_limit("max_length", params.getText().size(), max_length, node);
    results.setRevision(store(txn, node, params.getText()));
  });
  recipe.serve(&methods::readRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto note = sdk::read_record<api::Note>(txn, txn.mount() / params.getName());
    if (!note) return txn.wait_for(txn.mount(), sdk::wake::all);
    results.setNote(**note);
  });
  recipe.serve(&methods::remindRequest, [](sdk::txn& txn, auto params, auto) {
    txn.set_timer("remind", sdk::view_of(params.getName()),
                  troupe::wall_time{txn.now().ms + params.getDelayMs()});
  });
  recipe.serve(&methods::attendRequest, [](sdk::txn& txn, auto, auto) { txn.watch_session(); });

  recipe.on_timer("remind", [](sdk::txn& txn, const std::string& name) {
    store(txn, txn.mount() / name, "from a timer");
  });
  recipe.on_session_end(
      [](sdk::txn& txn, troupe::session_id) { txn.start_batch("part", "farewell"); });
  recipe.on_batch("part", [](sdk::txn& txn, const std::string& name) {
    store(txn, txn.mount() / name, "from a batch");
    return sdk::progress::done;
  });
}

void register_types(sdk::catalog& types) {
  const auto max_length =
      sdk::option_spec::integer("max_length", "Bytes of one note.").by_default(10).between(1, 100);
  types.add(sdk::recipe_type({.name = "recipe.notes",
                              .summary = "Named notes.",
                              .options = {max_length},
                              .define = define}));
}

}  // namespace
}  // namespace notes

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Named notes", notes::register_types)
