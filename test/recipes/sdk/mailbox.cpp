#include "test/recipes/sdk/mailbox.hpp"

#include <string>

#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/mailbox.capnp.h"

namespace mailbox {
namespace {

namespace sdk = troupe::sdk;
using client = Mailbox::Client;

constexpr std::uint64_t max_text_bytes = 100;

sdk::znode boxes(sdk::txn& txn) { return txn.mount() / "boxes"; }

void deliver(sdk::txn& txn, const sdk::znode& box, std::string_view text) {
  txn.create_sequential(txn.ensure(box) / "m-", text);
}

std::uint64_t count(sdk::txn& txn, const sdk::znode& counter, std::uint64_t add) {
  const auto before = sdk::read_record<Counter>(txn, counter);
  const auto value = (before ? (*before)->getValue() : 0) + add;
  if (add != 0) sdk::write_record<Counter>(txn, counter, [&](auto next) { next.setValue(value); });
  return value;
}

void define_messages(sdk::recipe& recipe) {
  recipe.serve(&client::putRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto box = boxes(txn) / params.getBox();
    const std::string text = params.getText();
    txn.require(box, troupe::permission_create);
    txn.check_limit("max_text_bytes", text.size(), max_text_bytes, box);
    if (const troupe::milliseconds delay{params.getDelayMs()}; delay.count() != 0)
      return results.setTimer(txn.set_timer("late", text, txn.now() + delay));
    for (std::uint32_t i = 0; i < params.getCopies(); ++i)
      deliver(txn, box, text);
  });
  recipe.on_timer("late", [](sdk::txn& txn, const std::string& text) {
    if (text == "poison" && !txn.find(boxes(txn) / "antidote")) throw std::runtime_error{"poison"};
    deliver(txn, boxes(txn) / "late", text);
  });
  recipe.serve(&client::recallRequest, [](sdk::txn& txn, auto params, auto results) {
    results.setCancelled(txn.cancel_timer(params.getTimer().cStr()));
  });
  recipe.serve(&client::takeRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto box = boxes(txn) / params.getBox();
    const auto first = txn.children(box, 1);
    if (first.empty()) return txn.wait_for(box, sdk::wake::one);
    results.setText(std::string{txn.find(box / first.front()).value().data.view()});
    txn.remove(box / first.front());
  });
  recipe.serve(&client::listRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto box = boxes(txn) / params.getBox();
    const auto names = txn.children(box, params.getLimit(), params.getAfter().cStr());
    auto list = results.initNames(static_cast<unsigned>(names.size()));
    for (unsigned i = 0; i < list.size(); ++i)
      list.set(i, names[i]);
    results.setTotal(static_cast<std::uint32_t>(txn.child_count(box)));
  });
  recipe.serve(&client::purgeRequest, [](sdk::txn& txn, auto params, auto) {
    txn.start_batch("purge", (boxes(txn) / params.getBox()).name());
  });
  recipe.on_batch("purge", [](sdk::txn& txn, const std::string& box) {
    return txn.remove_some(boxes(txn) / box, 10) ? sdk::progress::done : sdk::progress::more;
  });
}

/// Writes first, and then refuses if the box has more than one message.
void offer(sdk::txn& txn, capnp::Text::Reader name, const std::string& reason) {
  const auto box = boxes(txn) / name;
  deliver(txn, box, "offer");
  txn.set_timer("late", "offered", txn.now() + troupe::milliseconds{500});
  if (txn.child_count(box) > 1) txn.refuse(Problem::BOX_FULL, reason);
}

void define_offers(sdk::recipe& recipe) {
  recipe.serve(&client::offerRequest, [](sdk::txn& txn, auto params, auto results) {
    results.setSize(1);
    offer(txn, params.getBox(), params.getReason());
  });
  recipe.serve(&client::offerInlineRequest,
               [](sdk::txn& txn, auto params, auto) { offer(txn, params.getBox(), "full"); });
  recipe.serve(&client::offerPlainRequest,
               [](sdk::txn& txn, auto params, auto) { offer(txn, params.getBox(), "full"); });
}

void define(sdk::recipe& recipe) {
  define_messages(recipe);
  define_offers(recipe);
  recipe.serve(&client::countRequest, [](sdk::txn& txn, auto params, auto results) {
    results.setValue(count(txn, txn.mount() / "counters" / params.getName(), params.getAdd()));
  });
  recipe.serve(&client::attendRequest, [](sdk::txn& txn, auto, auto) { txn.watch_session(); });
  recipe.on_session_end(
      [](sdk::txn& txn, troupe::session_id) { count(txn, txn.mount() / "counters" / "ended", 1); });
  recipe.on_change(
      [](sdk::txn& txn, const sdk::change& change) {
        if (change.path.starts_with((txn.mount() / "inbox").path()))
          deliver(txn, boxes(txn) / "changes", change.data.view());
      },
      [](sdk::txn& txn) { count(txn, txn.mount() / "counters" / "catch-ups", 1); });
}

}  // namespace

void register_types(sdk::catalog& types) {
  types.add(sdk::recipe_type({.name = "recipe.mailbox", .summary = "Mail.", .define = define}));
}

}  // namespace mailbox
