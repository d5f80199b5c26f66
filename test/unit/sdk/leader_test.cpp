// The parts of a recipe's actor that need no typed handler.
#include <catch2/catch.hpp>

#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/recipe.hpp>

#include "runtime/sdk/leader/call_admission.hpp"
#include "runtime/sdk/leader/call_responder.hpp"
#include "runtime/sdk/leader/leadership.hpp"
#include "runtime/sdk/leader/pending_decisions.hpp"
#include "runtime/sdk/leader/served_methods.hpp"
#include "test/support/child_process.hpp"
#include "test/support/loop_world.hpp"

namespace troupe::sdk::leader {
namespace {

using numbers = std::vector<std::uint64_t>;
using texts = std::vector<std::string>;

/// Interface zero is that of the pages.
role::recipe::call arriving(std::uint64_t number, std::uint64_t session = 7,
                            std::uint64_t interface_id = 1) {
  return {{}, number, 0, interface_id, 0, {}, session_id{session}, {}};
}

struct table_world {
  open_call& started(std::uint64_t number) {
    auto& call = calls.add(arriving(number));
    calls.start(call);
    return call;
  }
  open_call& parked(std::uint64_t number) {
    auto& call = started(number);
    call.progress.waits_for = {"/q", wake::one_per_child};
    calls.park(call);
    return call;
  }

  call_table calls{[] { return wall_time{}; }};
  counter quarantined;
  std::vector<role::recipe::answered> sent;
  call_responder responder{calls, quarantined,
                           [this](const role::recipe::caller&, role::recipe::answered&& answer) {
                             sent.push_back(std::move(answer));
                           }};
};

struct leadership_world : test::loop_world {
  std::uint64_t read(const read_op& op) {
    const auto* const added = std::get_if<add_watch_op>(&op);
    reads.push_back(added != nullptr ? "+" + added->path
                                     : "-" + std::get<remove_watches_op>(op).path);
    return reads.size();
  }

  texts reads;
  leadership lead{"/m", timers, [this](const read_op& op) { return read(op); }};
};

}  // namespace

TEST_CASE_METHOD(table_world, "call table: joined attempts share a record until the last one ends",
                 "[leader]") {
  std::vector<call_state> ends;
  calls.set_end_listener([&](const open_call&, call_state last) { ends.push_back(last); });
  const call_key key{retry_scope::session, 7, 1, 99};
  auto& first = started(10);
  calls.set_key(first, key);
  calls.submit(first);
  calls.join(started(11), first);
  CHECK(first.attempts.size() == 2);
  CHECK(first.preferred_attempt().number == 2);
  CHECK(calls.attempts_of({7}) == 2);
  CHECK(calls.number_of({}, 11) == 2);

  calls.end_attempt(1);
  CHECK(calls.find_attempt(1) == nullptr);
  CHECK(calls.find(key) == &first);
  CHECK(calls.find_by_attempt(2) == &first);
  CHECK(ends.empty());

  calls.end_attempt(2);
  CHECK(ends == std::vector{call_state::deciding});
  CHECK(calls.find(key) == nullptr);
  CHECK(calls.attempts() == 0);
  CHECK_FALSE(calls.number_of({}, 11));
}

TEST_CASE_METHOD(table_world, "call table: a call that waits again keeps its place", "[leader]") {
  auto& first = parked(10);
  auto& second = parked(11);
  CHECK(calls.find_oldest_waiter("/q", wake::all) == nullptr);
  calls.unpark(first);
  CHECK(calls.find_oldest_waiter("/q", wake::one_per_child) == &second);
  calls.submit(first);
  calls.take_outcome(first);
  calls.park(first);
  CHECK(calls.find_oldest_waiter("/q", wake::one_per_child) == &first);
  calls.end_attempt(1);
  calls.end_attempt(2);
  CHECK_FALSE(calls.has_waiters());
}

TEST_CASE_METHOD(table_world, "call table: a broken invariant ends the process", "[leader]") {
  const auto aborts = [](const std::string& invariant, auto mistake) {
    const auto child = test::in_child(mistake);
    INFO(child.said);
    CHECK(child.aborted);
    CHECK(child.says(invariant));
  };
  auto& deciding = started(10);
  calls.set_key(deciding, {});
  calls.submit(deciding);
  auto& waiting = parked(11);
  auto& fresh = started(12);
  aborts("only the transitions of its table", [&] { calls.submit(deciding); });
  aborts("only the transitions of its table", [&] { calls.submit(waiting); });
  aborts("one key has one open call", [&] { calls.set_key(fresh, {}); });
  aborts("joins an earlier call with a key", [&] { calls.join(fresh, waiting); });
  aborts("parks only for a change", [&] { calls.park(fresh); });
  aborts("an attempt ends once", [&] { calls.end_attempt(99); });
  aborts("in the queue of the znode", [&] {
    waiting.progress.waits_for->path = "/other";
    calls.unpark(waiting);
  });
}

TEST_CASE_METHOD(table_world, "call admission: pages and calls without a session count apart",
                 "[leader]") {
  const call_admission admission{option_values::defaults_of(recipe_options())};
  for (std::uint64_t number = 1; number <= 4; ++number) {
    CHECK_FALSE(admission.check(calls, arriving(number, 0, 0)));
    calls.add(arriving(number, 0, 0));
  }
  const auto exceeded = admission.check(calls, arriving(5, 0, 0));
  REQUIRE(exceeded);
  CHECK(exceeded->limit == 4);
  CHECK_FALSE(admission.check(calls, arriving(5, 0)));
  calls.end_attempt(1);
  CHECK_FALSE(admission.check(calls, arriving(5, 0, 0)));
}

TEST_CASE_METHOD(table_world, "call admission: one user's sessions leave calls for another user",
                 "[leader]") {
  const call_admission admission{option_values::defaults_of(recipe_options())};
  const auto from = [](const char* user, role::recipe::call call) {
    call.who = std::make_shared<const std::vector<identity>>(1, identity{"user", user});
    return call;
  };
  // Pages, calls without a session, and a session for each call.
  const auto [interface_id, has_sessions, share] = GENERATE(table<std::uint64_t, bool, std::size_t>(
      {{0, false, 4}, {1, false, 10'000}, {1, true, 93'750}}));
  for (std::uint64_t number = 1;; ++number) {
    auto call = from("ann", arriving(number, has_sessions ? number : 0, interface_id));
    if (admission.check(calls, call)) break;
    calls.add(std::move(call));
  }
  CHECK(calls.attempts() == share);
  CHECK_FALSE(admission.check(calls, from("bob", arriving(0, 0, interface_id))));
}

TEST_CASE_METHOD(table_world, "call responder: an attempt gets one answer, with its audit object",
                 "[leader]") {
  started(10);
  responder.audit_as(1, "/q/jobs");
  responder.answer(1, blob{std::string_view{"done"}});
  responder.refuse(1, error_code::no_node, "too late");
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].call == 10);
  CHECK(sent[0].results.view() == "done");
  CHECK(sent[0].about.object == "/q/jobs");
}

TEST_CASE_METHOD(table_world, "call responder: no error denies an effect that may have happened",
                 "[leader]") {
  for (std::uint64_t number = 1; number <= 4; ++number)
    REQUIRE(responder.require_grants(started(number).id, {{"/q", grant_read}}));
  started(5);
  responder.note_effect(1);
  responder.refuse(1, error_code::quarantined, "stopped");
  auto closed = std::make_shared<access_policy>();
  closed->set_mode(access_mode::on);
  CHECK(responder.set_policy(closed) == numbers{2, 3, 4});
  CHECK_FALSE(responder.check_grants(2, true));
  CHECK_FALSE(responder.check_grants(3));
  responder.refuse_all(error_code::not_leader, "retry");

  std::vector<error_code> errors;
  errors.reserve(sent.size());
  for (const auto& answer : sent)
    errors.push_back(answer.error);
  CHECK(errors == std::vector{error_code::operation_timeout, error_code::operation_timeout,
                              error_code::no_auth, error_code::not_leader, error_code::not_leader});
  CHECK(quarantined.value() == 1);
  CHECK(calls.attempts() == 0);
}

TEST_CASE("pending decisions: an outcome is taken once", "[leader]") {
  pending_decisions decisions;
  decisions.add(1, {{}, {{7}, 5}});
  CHECK(decisions.callers().contains({7, 5}));
  CHECK(decisions.take(1).has_value());
  CHECK_FALSE(decisions.take(1).has_value());
  CHECK(decisions.callers().empty());
}

TEST_CASE("served methods: the page is no interface, and no session can call it", "[leader]") {
  served_methods methods{blob{}};
  methods.add({role::recipe::page_interface, 0, "page"}, {}, {});
  methods.add({1, 0, "put"}, {}, {});
  methods.add({1, 1, "take"}, {}, {});
  CHECK(methods.interfaces() == numbers{1});
  CHECK(methods.serves(arriving(1)));
  CHECK(methods.serves(arriving(1, 0, 0)));
  CHECK_FALSE(methods.serves(arriving(1, 7, 0)));
  CHECK_FALSE(methods.serves(arriving(1, 7, 2)));
}

TEST_CASE_METHOD(leadership_world, "leadership: a term begins with the watch, and ends with it",
                 "[leader]") {
  lead.start();
  CHECK_FALSE(lead.watch_answered(1, error_code::throttled));
  time.afterDelay(1 * kj::SECONDS).wait(scope);
  CHECK(reads == texts{"+/m", "+/m"});
  CHECK_FALSE(lead.watch_answered(1, error_code::ok));
  REQUIRE(lead.watch_answered(2, error_code::ok));
  lead.begin_term(false);
  const auto first = lead.latest_term();
  lead.saw(zxid{9});
  lead.watch_subtrees({"/a", "/m/inside"});
  lead.watch_subtrees({"/b"});
  CHECK(first->lasts);

  CHECK(lead.step_down() == lead_state::serving);
  CHECK(reads == texts{"+/m", "+/m", "+/a", "+/b", "-/a", "-/m", "-/b"});
  lead.start();
  lead.begin_term(true);
  CHECK(lead.leads());
  CHECK(lead.seen() == zxid{9});
  CHECK_FALSE(first->lasts);
}

}  // namespace troupe::sdk::leader
