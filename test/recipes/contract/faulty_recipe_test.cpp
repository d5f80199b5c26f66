/// Each check of the recipe contract finds the fault that it is for.
#include <catch2/catch.hpp>

#include <map>
#include <string>
#include <vector>

#include <troupe/schemas/recipe.capnp.h>
#include <troupe/sdk/call_record.hpp>
#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/recipe_contract.hpp>

namespace troupe::testing {
namespace {

constexpr std::uint64_t faulty_interface = 0xd94b6c1f3a8e7205;

blob no_results() {
  std::string message(16, '\0');
  message[4] = 1;  // One segment, which holds a null pointer.
  return blob{message};
}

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
    serve(faulty_interface, ordinal, method, [this, method, body](const sdk::recipe_call& call) {
      const auto decide = [body, top = mount()](decision_tree& tree) {
        sdk::txn txn{tree, top};
        body(txn);
        return true;
      };
      transact(method, decide, [this, number = call.number](const sdk::decided<bool>& outcome) {
        if (number == cancelled_) return;
        if (outcome.value == nullptr) return refuse(number, outcome.error, outcome.why);
        answer(number, no_results());
      });
    });
  }

  void on_cancel(std::uint64_t call) override { cancelled_ = call; }

  std::optional<std::uint64_t> cancelled_;
};

enum class overlap_fault : std::uint8_t {
  none,
  undoes_when_abandoned,  ///< An abandoned `add` deletes its item, whatever its retry was told.
  waits_twice,            ///< Each attempt of `remove` waits for an item of its own.
};

/// `add` creates an item, and `remove` waits for one. Retries that do not overlap are correct.
class overlapping_recipe final : public sdk::recipe_actor {
public:
  overlapping_recipe(caf::actor_config& config, sdk::reactor_unit& home,
                     sdk::component_context& context, overlap_fault fault)
      : recipe_actor(config, home, context), fault_(fault) {
    use_retry_store();
    for (const sdk::recipe_method& method : {sdk::recipe_method{faulty_interface, 0, "add", 0},
                                             sdk::recipe_method{faulty_interface, 1, "check", 0},
                                             sdk::recipe_method{faulty_interface, 2, "remove", 0}})
      serve(method, [this, method](const sdk::recipe_call& call) { begin(method, call); });
  }

  void on_exit() override {
    attempts_.clear();
    recipe_actor::on_exit();
  }

private:
  struct attempt {
    sdk::recipe_method method;
    sdk::recipe_call call;
    std::uint64_t request_id = 0;
    std::int64_t wait_ms = 0;
    sdk::timer next_poll = {};
  };
  static constexpr milliseconds poll_period{10};

  static bool remove_item(sdk::txn& txn) {
    const auto items = txn.children(txn.mount(), 1);
    return !items.empty() && txn.remove(txn.mount() / items.front());
  }

  void begin(const sdk::recipe_method& method, const sdk::recipe_call& call) {
    const auto params = sdk::detail::open_message(call.params.view());
    const auto options =
        params->getRoot<capnp::AnyStruct>().getPointerSection()[0].getAs<api::CallOptions>();
    attempts_[call.number] = {method, call, options.getRequestId(), options.getTimeoutMs()};
    poll(call.number, true);
  }

  void poll(std::uint64_t number, bool recalls) {
    const auto& open = attempts_.at(number);
    const auto decide = [method = open.method, call = open.call, top = mount(),
                         recalls](decision_tree& tree) {
      sdk::txn txn{tree, top, call.session};
      sdk::call_record record{tree, top, method, call};
      const bool is_recorded = record.recall().has_value();
      if (method.name == "check" || (is_recorded && recalls)) return true;
      if (method.name == "add")
        txn.create_ephemeral(txn.ensure(txn.mount()) / std::to_string(txn.id().value));
      else if (!remove_item(txn))
        return false;
      if (!is_recorded) record.remember(no_results());
      return true;
    };
    transact(open.method.name, decide,
             [this, number](const sdk::decided<bool>& outcome) { polled(number, outcome); });
  }

  void polled(std::uint64_t number, const sdk::decided<bool>& outcome) {
    const auto found = attempts_.find(number);
    if (found == attempts_.end()) return;
    auto& open = found->second;
    if (outcome.value != nullptr && !*outcome.value && open.wait_ms != 0) {
      if (open.wait_ms > 0)
        open.wait_ms = std::max<std::int64_t>(open.wait_ms - poll_period.count(), 0);
      open.next_poll = after(poll_period, [this, number] {
        if (attempts_.contains(number)) poll(number, fault_ != overlap_fault::waits_twice);
      });
      return;
    }
    const auto id = open.request_id;
    std::erase_if(attempts_, [&](const auto& entry) {
      const bool joins = fault_ != overlap_fault::waits_twice && entry.second.request_id == id;
      if (entry.first != number && !joins) return false;
      if (outcome.value != nullptr)
        answer(entry.first, no_results());
      else
        refuse(entry.first, outcome.error, outcome.why);
      return true;
    });
  }

  void on_cancel(std::uint64_t call) override {
    refuse(call, error_code::operation_timeout, "cancelled");
    on_forget(call);
  }

  void on_forget(std::uint64_t call) override {
    const auto gone = attempts_.extract(call);
    if (fault_ != overlap_fault::undoes_when_abandoned || gone.empty() ||
        gone.mapped().method.name != "add")
      return;
    const auto undo = [top = mount()](decision_tree& tree) {
      sdk::txn txn{tree, top};
      return remove_item(txn);
    };
    transact("undo", undo, [](const sdk::decided<bool>&) {});
  }

  const overlap_fault fault_;
  std::map<std::uint64_t, attempt> attempts_;
};

template <class Recipe = faulty_recipe, class... Arguments>
std::string faults_found(std::vector<sample_call> samples, Arguments... arguments) {
  const auto add_type = [=](sdk::catalog& types) {
    types.add({.name = "recipe.faulty",
               .summary = "Breaks the recipe contract.",
               .gives = {role::recipe::name, role::recipe::version},
               .needs = sdk::recipe_needs(),
               .options = sdk::recipe_options(),
               .factory = [=](sdk::component_context& context) {
                 return sdk::component_instance{
                     sdk::spawn_pinned<Recipe>(context.unit, context, arguments...)};
               }});
  };
  const recipe_contract contract{.add_types = add_type,
                                 .mount = "/faulty",
                                 .component = "type: recipe.faulty",
                                 .samples = std::move(samples),
                                 .may_overtake = {"remove"}};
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
           "growth: add: each call with a new `note` adds znodes",
           "garbage: check: the sample fails",
           "garbage: check: the handler throws",
           "denied caller: check: a caller without permissions gets {}",
           "late attempt: add: the first attempt changes /faulty/item-",
           "late attempt (full mount): add: the first attempt changes",
           "cancellation: add: the cancelled call gets no answer",
           "(HTTP, delayed): add: an attempt that arrives after later calls changes /faulty/item-",
           "(native, delayed): add: an attempt that arrives after later calls changes",
           "(HTTP, before the reply, closed after the retry): add: the mount has 3 persistent",
       })
    CHECK_THAT(found, Catch::Contains(expected));
}

TEST_CASE("overlapping attempts find their planted faults") {
  const auto found_with = [](overlap_fault fault) {
    return faults_found<overlapping_recipe>({{"remove", call_effect::waits},
                                             {"add", call_effect::adds},
                                             {"check", call_effect::reads},
                                             {"remove", call_effect::frees}},
                                            fault);
  };
  using Catch::Contains;
  CHECK_THAT(found_with(overlap_fault::none), !Contains("abandoned attempt"));
  CHECK_THAT(found_with(overlap_fault::undoes_when_abandoned),
             Contains("(HTTP, before the commit, closed): add: the mount has 0 ephemeral") &&
                 Contains("(native, before the commit, closed): add: the mount has 0 ephemeral"));
  CHECK_THAT(found_with(overlap_fault::waits_twice),
             Contains("(HTTP, while forwarded, left open): add: the mount has 0 ephemeral") &&
                 Contains("(native, while waiting): remove: one attempt succeeds, but"));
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
