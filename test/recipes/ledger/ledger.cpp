// Two releases of one plugin, with a typed recipe and a recipe that is an actor.
#include <cstdint>
#include <string>

#include <troupe/sdk/plugin.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#if LEDGER_RELEASE == 1
#include "schemas/ledger_v1.capnp.h"
using ledger::v1::Ledger;
#else
#include "schemas/ledger_v2.capnp.h"
using ledger::v2::Ledger;
#endif

namespace ledger {
namespace {

namespace sdk = troupe::sdk;

bool is_dry_run([[maybe_unused]] Ledger::BookParams::Reader params) {
#if LEDGER_RELEASE == 1
  return false;
#else
  return params.getDryRun();
#endif
}

void define(sdk::recipe& recipe) {
  recipe.serve(&Ledger::Client::bookRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto entries = txn.ensure(txn.mount() / "entries");
    if (!is_dry_run(params)) txn.create_sequential(entries / "n-", {});
    results.setEntries(static_cast<std::uint32_t>(txn.child_count(entries)));
  });
#if LEDGER_RELEASE == 2
  recipe.serve(&Ledger::Client::countRequest, [](sdk::txn& txn, auto, auto results) {
    const auto entries = txn.ensure(txn.mount() / "entries");
    results.setEntries(static_cast<std::uint32_t>(txn.child_count(entries)));
  });
#endif
}

/// Counts in memory, and names its method by number, so that only the embedded schema describes it.
class tally_actor final : public sdk::recipe_actor {
public:
  tally_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context)
      : recipe_actor(config, home, context) {
    serve(capnp::typeId<Ledger>(), 0, "book", [this](const sdk::recipe_call& call) {
      if (!sdk::read_params<Ledger::BookParams>(call.params, is_dry_run)) ++entries_;
      answer(call.number, sdk::write_params<Ledger::BookResults>(
                              [this](auto results) { results.setEntries(entries_); }));
    });
  }
  const char* name() const override { return "recipe.tally"; }

private:
  std::uint32_t entries_ = 0;
};

void register_types(sdk::catalog& types) {
  using sdk::option_spec;
  types.add(sdk::recipe_type(
      {.name = "recipe.ledger",
       .summary = "Counts entries.",
       .options = {option_spec::text("currency", "Compared.").must_agree().by_default("EUR"),
                   option_spec::text("note", "Not compared.").by_default("none"),
                   option_spec::text("key", "Never sent.").must_agree().secret().not_required()},
       .define = define}));
  types.add({.name = "recipe.tally",
             .summary = "Counts entries in memory.",
             .gives = {troupe::role::recipe::name, troupe::role::recipe::version},
             .needs = sdk::recipe_needs(),
             .options = sdk::recipe_options(),
             .on_failure = sdk::failure_policy::dispensable,
             .factory =
                 [](sdk::component_context& context) {
                   return sdk::component_instance{
                       sdk::spawn_pinned<tally_actor>(context.unit, context)};
                 },
             .check = sdk::check_recipe_options});
}

}  // namespace
}  // namespace ledger

TROUPE_PLUGIN("ledger", LEDGER_VERSION, "A recipe whose schema grows", ledger::register_types)
