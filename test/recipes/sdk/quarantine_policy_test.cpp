#include <catch2/catch.hpp>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include <troupe/testing/recipe_fixture.hpp>

#include "runtime/sdk/quarantine/documents.hpp"
#include "runtime/sdk/quarantine/wording.hpp"

namespace troupe::sdk::quarantine {
namespace {

using namespace std::chrono_literals;
using enum handler_kind;

constexpr wall_time judged_at{1'000'000'000};
constexpr call_identity faulty_call{{7}, 1};
constexpr call_identity other_call{{7}, 2};

recipe_profile shop() { return {{1}, "shop", "orders", "1.0", "/shop", 10s, {"release"}}; }

/// A fault on member 2, one second ago. The functions return changed copies.
struct sample {
  fault_record record;

  sample(fault_outcome outcome, const handler_run& run) {
    record.notice = {0,       {2},     outcome,  {judged_at.ms - 1000}, "orders",
                     "1.0",   "/shop", run.kind, std::string{run.name}, std::string{run.timer},
                     run.call};
  }
  template <class Change>
  [[nodiscard]] sample with(Change change) const {
    auto copy = *this;
    change(copy.record);
    return copy;
  }
  [[nodiscard]] sample back() const {
    return with([](auto& r) { r.member_back = true; });
  }
  [[nodiscard]] sample alone() const {
    return with([](auto& r) { r.blocks_restart = true; });
  }
  [[nodiscard]] sample ended() const {
    return with([](auto& r) { r.ended = true; });
  }
  [[nodiscard]] sample ago(milliseconds age) const {
    return with([age](auto& r) { r.notice.time.ms = judged_at.ms - age.count(); });
  }
  [[nodiscard]] sample on(std::uint32_t member) const {
    return with([member](auto& r) { r.notice.server.value = member; });
  }
  [[nodiscard]] sample at(const char* mount) const {
    return with([mount](auto& r) { r.notice.mount = mount; });
  }
  [[nodiscard]] sample of_version(const char* version) const {
    return with([version](auto& r) { r.notice.version = version; });
  }
};

sample crash(const handler_run& run) { return {fault_outcome::crashed, run}; }
sample hang(const handler_run& run) { return {fault_outcome::hung, run}; }
sample stall(const handler_run& run) { return {fault_outcome::slow, run}; }

fault_history history_of(const std::vector<sample>& samples) {
  fault_history history;
  std::uint64_t id = 0;
  for (auto next : samples) {
    next.record.notice.id = ++id;
    history.merge(next.record);
  }
  return history;
}

std::string state_of(const std::optional<restriction>& found) {
  return found ? std::string{state_name(found->state)} : "runs";
}

constexpr handler_run put{call, "put", faulty_call};
constexpr handler_run next_put{call, "put", other_call};
constexpr handler_run release{call, "release", faulty_call};
constexpr handler_run next_release{call, "release", other_call};
constexpr handler_run expiry{timer, "expire", {}, "t1"};
constexpr handler_run next_expiry{timer, "expire", {}, "t2"};
constexpr handler_run patrol{hook, "patrol"};

}  // namespace

TEST_CASE("quarantine policy: the table of cases", "[quarantine]") {
  struct row {
    const char* what;
    std::vector<sample> faults;
    handler_run run;
    const char* expected;
  };
  const std::vector<row> rows{
      {"no fault", {}, put, "runs"},
      {"the member is down", {crash(put)}, next_put, "suspended"},
      {"a hang counts as a crash", {hang(put)}, next_put, "suspended"},
      {"time ends no suspension", {crash(put).ago(24h)}, next_put, "suspended"},
      {"another method", {crash(put)}, {call, "get", other_call}, "runs"},
      {"a timer with the method's name", {crash(put)}, {timer, "put", {}, "t1"}, "runs"},
      {"the method's decision", {crash({decision, "put", faulty_call})}, next_put, "suspended"},
      {"the member is back", {crash(put).back()}, next_put, "runs"},
      {"the same call", {crash(put).back().ago(24h)}, put, "call_refused"},
      {"the same call, wherever it crashed",
       {crash({message, "a timer", faulty_call}).back()},
       put,
       "call_refused"},
      {"a second crash", {crash(put).back(), hang(next_put).back()}, {call, "put"}, "quarantined"},
      {"two methods", {crash(put).back(), crash({call, "get"}).back()}, next_put, "runs"},
      {"resumed", {crash(put).ended(), crash(next_put).ended()}, put, "runs"},
      {"a crash after a resume", {crash(put).ended(), crash(put).back()}, next_put, "runs"},
      {"another version",
       {crash(put).of_version("0.9"), crash(put).of_version("1.1")},
       put,
       "runs"},
      {"another mount, member down", {crash(put).at("/b")}, next_put, "suspended"},
      {"another mount, member back",
       {crash(put).at("/b").back(), crash(put).at("/b").back()},
       put,
       "runs"},
      {"a timer's handler", {crash(expiry)}, next_expiry, "suspended"},
      {"the same timer", {crash(expiry).back()}, expiry, "parked"},
      {"another timer", {crash(expiry).back()}, next_expiry, "runs"},
      {"a hook gets a second chance", {crash(patrol).back()}, patrol, "runs"},
      {"but not on a single server", {crash(patrol).back().alone()}, patrol, "quarantined"},
      {"a guard's path is no call", {crash({guard, "objection", faulty_call}).back()}, put, "runs"},
      {"the stalled call", {stall(put).back()}, put, "call_refused"},
      {"the stalled call, later", {stall(put).back().ago(61s)}, put, "runs"},
      {"the member may hang", {stall(put)}, next_put, "delayed"},
      {"its clock is ahead", {stall(put).ago(-3s)}, next_put, "delayed"},
      {"it has not hung in time", {stall(put).ago(31s)}, next_put, "runs"},
      {"it has recovered", {stall(put).back()}, next_put, "runs"},
      {"this member has stalled", {stall(put).on(1)}, next_put, "runs"},
      {"stalls on all members",
       {stall(put).back(), stall(put).on(3).back(), stall(put).on(1)},
       next_put,
       "runs"},
      {"a stall and its hang count once", {stall(put).back(), hang(put).back()}, next_put, "runs"},
      {"a stalled timer", {stall(expiry).back()}, expiry, "parked"},
      {"a stalled timer, later", {stall(expiry).back().ago(61s)}, expiry, "runs"},
      {"a timer has stalled twice",
       {stall(expiry).ago(25h), stall(expiry).ago(24h)},
       expiry,
       "parked"},
      {"a hook on one slow machine", {stall(patrol).back(), stall(patrol).back()}, patrol, "runs"},
      {"a hook on two machines",
       {stall(patrol).back(), stall(patrol).on(3).back()},
       patrol,
       "suspended"},
      {"that hook, later", {stall(patrol).ago(70s), stall(patrol).on(3).ago(61s)}, patrol, "runs"},
      {"a release after crashes", {crash(release), crash(release)}, next_release, "runs"},
      {"the release that crashed", {crash(release)}, release, "call_refused"},
      {"the release that stalled", {stall(release)}, release, "runs"}};
  const auto recipe = shop();
  for (const auto& [what, faults, run, expected] : rows) {
    INFO(what);
    CHECK(state_of(policy{history_of(faults), recipe, judged_at}.judge(run)) == expected);
  }
}

TEST_CASE("quarantine policy: which faults stop a recipe", "[quarantine]") {
  auto recipe = shop();
  const auto state_after = [&](const sample& fault) {
    return state_of(policy{history_of({fault}), recipe, judged_at}.judge_recipe());
  };
  CHECK(state_after(crash({hook, "on_change"})) == "suspended");
  CHECK(state_after(crash({message, "a timer"})) == "suspended");
  CHECK(state_after(stall({hook, "on_leader"})) == "delayed");
  for (const auto& run :
       {put, patrol, expiry, {message, "its constructor"}, {message, "add_facts"}})
    CHECK(state_after(crash(run)) == "runs");
  recipe.ignores_stalls = true;
  CHECK(state_after(stall({hook, "on_leader"})) == "runs");
}

TEST_CASE("quarantine policy: a resume ends all that restricts one mount", "[quarantine]") {
  const auto recipe = shop();
  auto other = shop();
  other.mount = "/b";
  const auto history = history_of({crash(put), crash(next_put), crash(expiry).at("/b")});
  const auto found = policy{history, recipe, judged_at}.all();
  REQUIRE(found.size() == 2);
  CHECK(explain(found[0], recipe) ==
        "method 'put' of /shop (plugin orders 1.0) is quarantined: it crashed server 2 (2 faults "
        "in all). Install a new version of the plugin. To risk the same fault again, run `troupe "
        "recipe resume shop` while all members are up");
  auto after = policy{history, recipe, judged_at}.resumed();
  for (const auto& late : history.records())
    after.merge({late.notice});
  CHECK(policy{after, recipe, judged_at}.all().empty());
  CHECK(state_of(policy{after, other, judged_at}.judge(expiry)) == "parked");
}

TEST_CASE("quarantine policy: stalls expire, except those of a parked timer", "[quarantine]") {
  const auto recipe = shop();
  const auto history = history_of({stall(put).ago(6min), stall(next_expiry).ago(6min), stall(put),
                                   crash(put).ago(6min), stall(expiry).ago(6min), stall(expiry)});
  for (const auto& record : history.records())
    CHECK(policy{history, recipe, judged_at}.has_expired(record) == (record.notice.id <= 2));
}

TEST_CASE("fault history: it is bounded, and an evicted fault does not return", "[quarantine]") {
  std::vector<sample> samples{crash(put).ago(2h), crash(next_put).ago(1h).ended()};
  samples.resize(3 * fault_history::max_records, stall(patrol));
  auto history = history_of(samples);
  CHECK(history.records().size() == fault_history::max_records);
  CHECK(history.find(1) != nullptr);
  auto late = crash(next_put).ago(1h).record;
  late.notice.id = 2;
  history.merge(late);
  CHECK(history.find(2) == nullptr);
  CHECK(*decode_history(encode_history(history)) == history);
}

TEST_CASE("fault history: the order of merges does not matter", "[quarantine]") {
  for (std::uint64_t seed = 1; seed <= testing::seed_count(); ++seed) {
    std::mt19937_64 random{seed};
    std::vector<fault_record> records(20, crash(put).record);
    for (auto& record : records) {
      record.notice.id = ~(random() % 8);
      record.member_back = random() % 3 == 0;
      record.blocks_restart = random() % 5 == 0;
      record.ended = random() % 5 == 0;
    }
    const fault_history first{records, {}};
    std::ranges::shuffle(records, random);
    const auto second = *decode_history(encode_history({records, {}}));
    CHECK(std::ranges::is_permutation(first.records(), second.records()));
  }
}

TEST_CASE("fault history: corrupt data is an error, and unknown kinds are skipped",
          "[quarantine]") {
  auto text = encode_history(history_of({crash(put), crash(expiry)}));
  for (std::size_t size = 0; size < text.size(); ++size)
    CHECK_FALSE(decode_history(text.substr(0, size)).ok());
  for (const auto* wrong : {"[]", R"({"faults": [1]})", R"({"faults": [{"outcome": 3}]})"})
    CHECK_FALSE(decode_history(wrong).ok());
  text.replace(text.find("\"call\""), 6, "\"later\"");
  CHECK(decode_history(text)->records().size() == 1);
}

}  // namespace troupe::sdk::quarantine
