/// Each check of the recipe contract finds the fault that it is for.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <troupe/sdk/recipe_codec.hpp>
#include <troupe/sdk/txn.hpp>
#include <troupe/testing/recipe_contract.hpp>

namespace troupe::testing {
namespace {

/// Keeps no retry records, checks no ACL, trusts its znodes, and drops cancelled calls.
class faulty_recipe final : public sdk::recipe_actor {
public:
  faulty_recipe(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context)
      : recipe_actor(config, home, context) {
    serve_decision(0, "add", [](sdk::txn& txn) {
      txn.create_sequential(txn.ensure(txn.mount()) / "item-", "1");
    });
    serve_decision(1, "check", [](sdk::txn& txn) {
      for (const auto& name : txn.children(txn.mount(), 10))
        static_cast<void>(std::stoi(std::string{txn.find(txn.mount() / name)->data.view()}));
    });
    serve_decision(2, "remove", [](sdk::txn& txn) {
      txn.require_room();
      txn.put(txn.mount() / "tombstone", "0");
    });
  }

private:
  void serve_decision(std::uint16_t ordinal, const char* method, void (*body)(sdk::txn&)) {
    serve(0xd94b6c1f3a8e7205, ordinal, method, [this, method, body](const sdk::recipe_call& call) {
      const auto decide = [body, top = mount()](decision_tree& tree) {
        sdk::txn txn{tree, top};
        body(txn);
        return true;
      };
      transact(method, decide, [this, number = call.number](const sdk::decided<bool>& outcome) {
        if (number == cancelled_) return;
        if (outcome.value == nullptr) return refuse(number, outcome.error, outcome.why);
        std::string no_results(16, '\0');
        no_results[4] = 1;  // One segment, which holds a null pointer.
        answer(number, blob{no_results});
      });
    });
  }

  void on_cancel(std::uint64_t call) override { cancelled_ = call; }

  std::optional<std::uint64_t> cancelled_;
};

void add_faulty_type(sdk::catalog& types) {
  types.add({.name = "recipe.faulty",
             .summary = "Breaks the recipe contract.",
             .gives = {role::recipe::name, role::recipe::version},
             .needs = sdk::recipe_needs(),
             .options = sdk::recipe_options(),
             .factory = [](sdk::component_context& context) {
               return sdk::component_instance{
                   sdk::spawn_pinned<faulty_recipe>(context.unit, context)};
             }});
}

std::string faults_found(std::vector<sample_call> samples) {
  const recipe_contract contract{.add_types = add_faulty_type,
                                 .mount = "/faulty",
                                 .component = "type: recipe.faulty",
                                 .samples = std::move(samples)};
  std::string lines;
  for (const auto& violation : contract_violations(contract))
    lines += violation + "\n";
  return lines;
}

}  // namespace

TEST_CASE("each check finds its planted fault") {
  const auto found = faults_found({{"add", call_effect::adds, R"({"note": "a"})"},
                                   {"check", call_effect::reads},
                                   {"remove", call_effect::frees}});
  for (const auto* const expected : {
           "retry: add: a retry changes /faulty/item-",
           "retry: add: a retry after other calls and a leader change changes",
           "retry without a session: add: a retry changes",
           "reused key: add: its id with other parameters gets {}",
           "reused key: remove: a call with the id of add gets {}",
           "full mount: add: new work gets {}",
           "full mount: remove: a call that accepts no new work gets NOTREADONLY",
           "garbage: check: the sample fails",
           "garbage: check: the handler throws",
           "denied caller: check: a caller without permissions gets {}",
           "cancellation: add: the cancelled call gets no answer",
       })
    CHECK_THAT(found, Catch::Contains(expected));
}

TEST_CASE("a method without a sample is a violation") {
  CHECK(faults_found({{"add", call_effect::adds}, {"check", call_effect::waits}}) ==
        "samples: check: the method has no sample\n"
        "samples: remove: the method has no sample\n");
}

TEST_CASE("a wrong sample is a violation") {
  using Catch::StartsWith;
  CHECK_THAT(faults_found({{"add", call_effect::reads}}),
             StartsWith("samples: add: a sample that `reads` changes /faulty"));
  CHECK_THAT(faults_found({{"check", call_effect::frees}}),
             StartsWith("samples: check: the sample changes nothing"));
  CHECK_THAT(faults_found({{"add", call_effect::adds, R"({"note": "${check/id}"})"}}),
             StartsWith("samples: add: ${check/id} needs an earlier sample of check"));
}

}  // namespace troupe::testing
