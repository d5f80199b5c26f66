/// Calls that wait for news of elections, with a leader that looks when it is told to.

#include <catch2/catch.hpp>

#include <map>

#include <troupe/base/znode_path.hpp>

#include "core/observers.hpp"
#include "support/world.hpp"

using namespace locks;
using namespace locks::test;

namespace {

struct audience : world {
  void told() {
    for (const auto& one : tree.changes())
      desk.changed(one.path,
                   one.deleted ? election::change_kind::deleted : election::change_kind::made,
                   now());
    pump();
  }
  void pump() {
    for (auto effects = desk.take_effects(); !effects.decisions.empty() || !effects.answers.empty();
         effects = desk.take_effects()) {
      for (auto& one : effects.answers)
        answers.emplace(one.call, std::move(one.result));
      for (auto& one : effects.decisions) {
        ++looks;
        desk.looked(one.path, look_at_election(tree, rules, one.path, one.with_claims), now());
      }
    }
  }
  call_number observe(troupe::zxid after, bool wait = true, const std::string& path = "/locks/a") {
    desk.observe(++calls, {path, after, 1000, wait});
    pump();
    return calls;
  }
  const election::news* news(call_number call) {
    const auto found = answers.find(call);
    return found == answers.end() ? nullptr : std::get_if<election::news>(&found->second);
  }
  const refusal* refused(call_number call) {
    const auto found = answers.find(call);
    return found == answers.end() ? nullptr : std::get_if<refusal>(&found->second);
  }
  [[nodiscard]] troupe::zxid now() const { return {tree.contents().last_zxid}; }

  observers desk{rules};
  std::map<call_number, observers::outcome> answers;
  call_number calls = 0;
  int looks = 0;
};

TEST_CASE("observers wait for the first leader, and then for the next", "[observers]") {
  audience a;
  const auto one = a.tree.open();
  const auto first = a.observe({}), beside = a.observe({});
  CHECK(a.answers.empty());
  const auto got = a.mutex(one);
  a.told();
  REQUIRE((a.news(first) && a.news(beside)));
  CHECK(a.news(first)->what.token == got.token);
  const auto second = a.observe(got.token);
  a.release(one, got);
  a.told();
  CHECK_FALSE(a.news(second));
  const auto again = a.mutex(one);
  a.told();
  REQUIRE(a.news(second));
  CHECK(a.news(second)->what.token == again.token);
  CHECK(a.desk.waiting() == 0);
  // What came between two calls is remembered.
  CHECK(a.news(a.observe(got.token))->what.token == again.token);
  CHECK_FALSE(a.news(a.calls)->overrun);
}

TEST_CASE("an observer that does not wait, or not any longer, is refused", "[observers]") {
  audience a;
  const auto at_once = a.observe({}, false);
  REQUIRE(a.refused(at_once));
  CHECK(a.refused(at_once)->kind == refusal_kind::timed_out);
  const auto waits = a.observe({}), unwanted = a.observe({}), gone = a.observe({});
  a.desk.time_out(waits);
  a.desk.cancel(unwanted);
  a.desk.forget(gone);
  a.pump();
  REQUIRE((a.refused(waits) && a.refused(unwanted)));
  CHECK(a.refused(waits)->kind == refusal_kind::timed_out);
  CHECK(a.refused(unwanted)->kind == refusal_kind::cancelled);
  CHECK_FALSE(a.answers.contains(gone));
  CHECK(a.desk.waiting() == 0);
}

TEST_CASE("what cannot be observed is refused", "[observers]") {
  audience a;
  CHECK(a.refused(a.observe({}, true, "/elsewhere"))->kind == refusal_kind::bad_path);
  const auto got = a.mutex(a.tree.open());
  a.told();
  const auto waits = a.observe(got.token);
  a.tree.put("/locks/a/somebody");
  a.told();
  REQUIRE(a.refused(waits));
  CHECK(a.refused(waits)->kind == refusal_kind::foreign_node);
  CHECK(a.desk.elections() == 0);
}

TEST_CASE("elections that nobody observes any more are forgotten", "[observers]") {
  audience a;
  const auto who = a.tree.open();
  a.observe({}, false);
  for (std::size_t i = 0; i < election::most_terms + 1; ++i) {
    a.release(who, a.mutex(who));
    a.told();
    const auto got = a.mutex(who);
    a.told();
    a.release(who, got);
    a.told();
  }
  CHECK(a.desk.elections() == 0);
  for (std::size_t i = 0; i < observers::most_idle + 50; ++i)
    a.observe({}, false, "/locks/" + std::to_string(i));
  CHECK(a.desk.elections() <= observers::most_idle + 1);
}

TEST_CASE("who waits behind the leader costs no look", "[observers]") {
  audience a;
  const auto leads = a.tree.open(), waits = a.tree.open();
  const auto got = a.mutex(leads);
  a.told();
  a.observe(got.token);
  const auto before = a.looks;
  a.mutex(waits);
  a.told();
  a.tree.close(waits);
  a.told();
  CHECK(a.looks == before);
}

}  // namespace
