/// The contract fails a handler that omits a permission, a check for room, or a sender.
#include <catch2/catch.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/recipe_contract.hpp>

#include "schemas/courier.capnp.h"

namespace courier {
namespace {

namespace sdk = troupe::sdk;
using troupe::testing::sample_message;

enum class omission : std::uint8_t {
  none,
  require_in_method,
  require_in_message,
  room_for_item,
  room_for_box,
  room_in_message,
  sender,
};

void add_letter(sdk::txn& txn, std::string_view target, bool checks_acl, bool checks_room) {
  const auto box = txn.mount() / target;
  if (checks_acl) txn.require(box, troupe::permission_write);
  if (checks_room) txn.require_room();
  txn.create_sequential(txn.ensure(box) / "letter-");
}

/// A refusal does not fail the call, so that no reply shows a missing sender.
void try_to_notify(sdk::txn& txn, const troupe::identities& sender) {
  try {
    txn.send({.mount = "/queues", .target = "letters", .sender = sender});
  } catch (const troupe::decision_refused& refusal) {
    txn.log("not_notified", {{"reason", refusal.what()}});
  }
}

/// `send` and a message add a letter to the box `target`. `cancel` stamps the box `timer`.
void define_boxes(sdk::recipe& recipe, omission omitted) {
  recipe.serve(&Courier::Client::sendRequest, [omitted](sdk::txn& txn, auto params, auto) {
    add_letter(txn, sdk::view_of(params.getTarget()), omitted != omission::require_in_method,
               omitted != omission::room_for_item);
    // The queue would require room for the whole transaction.
    if (omitted == omission::room_for_item) return;
    try_to_notify(txn, omitted == omission::sender ? nullptr : txn.caller());
  });
  recipe.serve(&Courier::Client::cancelRequest, [omitted](sdk::txn& txn, auto params, auto) {
    const auto box = txn.mount() / params.getTimer();
    txn.require(box, troupe::permission_write);
    if (!txn.find(box) && omitted != omission::room_for_box) txn.require_room();
    txn.put(box, "cancelled");
  });
  recipe.on_message([omitted](sdk::txn& txn, const troupe::recipe_message& message) {
    add_letter(txn, message.target, omitted != omission::require_in_message,
               omitted != omission::room_in_message);
  });
}

/// No sample `adds`, so only the recipe's behaviour can show that it accepts new work.
std::string box_violations(omission omitted, std::vector<sample_message> messages = {{"a"}}) {
  using enum troupe::testing::call_effect;
  const auto add_types = [omitted](sdk::catalog& types) {
    types.add(sdk::recipe_type(
        {.name = "recipe.boxes", .summary = "Keeps letters.", .define = [omitted](auto& recipe) {
           define_boxes(recipe, omitted);
         }}));
  };
  const troupe::testing::recipe_contract contract{
      .add_types = add_types,
      .plugins = "{ path: \"" TROUPE_PLUGINS "/libtroupe_queue.so\" }",
      .mount = "/boxes",
      .component = "type: recipe.boxes",
      .others = "  queues: { type: recipe.queue, mount: /queues }\n",
      .samples = {{"send", updates, R"({"target": "a"})"},
                  {"cancel", updates, R"({"timer": "a"})"}},
      .messages = std::move(messages)};
  std::string lines;
  for (const auto& violation : contract_violations(contract))
    lines += violation + "\n";
  return lines;
}

}  // namespace

TEST_CASE("a recipe without omissions keeps the contract") {
  CHECK_THAT(box_violations(omission::none), Catch::Equals(""));
}

TEST_CASE("the contract fails each omission") {
  const auto [omitted, expected] = GENERATE(table<omission, std::string>({
      {omission::require_in_method, "denied caller: send: a caller without permissions gets"},
      {omission::require_in_message, "messages: on_message: a message to `a` from a sender"},
      {omission::room_for_item, "growth: send: each repetition adds znodes to the full mount"},
      {omission::room_for_box, "growth: cancel: each call with a new `timer` adds znodes"},
      {omission::room_in_message, "messages: on_message: each message to `a` adds znodes"},
      {omission::sender, "sender: (all): a message to /queues has no sender"},
  }));
  CHECK_THAT(box_violations(omitted), Catch::StartsWith(expected));
}

TEST_CASE("a handler of messages needs a sample") {
  CHECK_THAT(box_violations(omission::none, {}),
             Catch::StartsWith("messages: on_message: the handler has no sample"));
}

}  // namespace courier
