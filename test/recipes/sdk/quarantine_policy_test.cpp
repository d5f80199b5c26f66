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
  [[nodiscard]] sample repeated(milliseconds age) const {
    return with([age](auto& r) { r.repeated_at.ms = judged_at.ms - age.count(); });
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

/// Stalls that the handler itself has caused, on these members, a second apart.
std::vector<sample> busy_on(std::initializer_list<std::uint32_t> members, const handler_run& run,
                            milliseconds newest_age = 1s) {
  std::vector<sample> stalls;
  auto age = newest_age + std::chrono::seconds{members.size()};
  for (const auto member : members)
    stalls.push_back(
        stall(run).on(member).back().ago(age -= 1s).with([](auto& r) { r.busy = true; }));
  return stalls;
}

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
constexpr handler_run patrol{hook, "patrol", {}, {}, true};
constexpr handler_run sweep{decision, "sweep", {}, {}, true};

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
      {"a hook while a member is down", {crash(put)}, patrol, "suspended"},
      {"an actor's own decision then", {hang(expiry)}, sweep, "suspended"},
      {"a decision for a call then", {crash(put)}, {decision, "get"}, "runs"},
      {"a release of its own then", {crash(put)}, {decision, "release", {}, {}, true}, "runs"},
      {"a hook at another mount then", {crash(put).at("/b")}, patrol, "suspended"},
      {"a hook of another version then", {crash(put).of_version("0.9")}, patrol, "runs"},
      {"a hook when the member is back", {crash(put).back(), crash(put).back()}, patrol, "runs"},
      {"a hook while a member may hang", {stall(put)}, patrol, "delayed"},
      {"a hook when it has recovered", {stall(put).back()}, patrol, "runs"},
      {"a hook when it is silent", {stall(put).ago(16s)}, patrol, "runs"},
      {"the stalled call", {stall(put).back()}, put, "call_refused"},
      {"the stalled call, later", {stall(put).back().ago(61s)}, put, "runs"},
      {"the member may hang", {stall(put)}, next_put, "delayed"},
      {"its clock is ahead", {stall(put).ago(-3s)}, next_put, "delayed"},
      {"it has not hung in time", {stall(put).ago(16s)}, next_put, "runs"},
      {"it still runs the handler", {stall(put).ago(2h).repeated(14s)}, next_put, "delayed"},
      {"a hook waits as long", {stall(expiry).ago(2h).repeated(14s)}, patrol, "delayed"},
      {"it has fallen silent", {stall(put).ago(2h).repeated(16s)}, next_put, "runs"},
      {"it has recovered", {stall(put).back()}, next_put, "runs"},
      {"this member has stalled", {stall(put).on(1)}, next_put, "runs"},
      {"all machines are slow",
       {stall(put).back(), stall(put).on(3).back(), stall(put).on(1), stall(put).back()},
       next_put,
       "runs"},
      {"a slow method on one member", busy_on({2, 2, 2, 2}, put), next_put, "runs"},
      {"a slow method on two members", busy_on({2, 3}, put), next_put, "suspended"},
      {"that method, later", busy_on({2, 3}, put, 61s), next_put, "runs"},
      {"a third leader", busy_on({2, 2, 3, 1, 1}, put), next_put, "suspended"},
      {"a fourth leader", busy_on({2, 3, 2, 3}, put, 24h), next_put, "quarantined"},
      {"another method then", busy_on({2, 3, 2, 3}, put), {call, "get"}, "runs"},
      {"a hook then", busy_on({2, 3, 2, 3}, put), patrol, "runs"},
      {"a slow release", busy_on({2, 3, 2, 3}, release), next_release, "runs"},
      {"slow timers on two members", busy_on({2, 3}, expiry), next_expiry, "suspended"},
      {"slow timers on four leaders", busy_on({2, 3, 1, 2}, expiry), next_expiry, "quarantined"},
      {"a stall and its hang count once", {stall(put).back(), hang(put).back()}, next_put, "runs"},
      {"a stalled timer", {stall(expiry).back()}, expiry, "parked"},
      {"a stalled timer, later", {stall(expiry).back().ago(61s)}, expiry, "runs"},
      {"a timer has stalled twice", busy_on({2, 2}, expiry, 24h), expiry, "parked"},
      {"a timer on slow machines",
       {stall(expiry).ago(2min), stall(expiry).ago(61s)},
       expiry,
       "runs"},
      {"a hook on slow machines",
       {stall(patrol).back(), stall(patrol).on(3).back()},
       patrol,
       "runs"},
      {"a slow hook on two members", busy_on({2, 3}, patrol), patrol, "suspended"},
      {"that hook, later", busy_on({2, 3}, patrol, 61s), patrol, "runs"},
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

TEST_CASE("quarantine policy: stalls expire, except those of a quarantine", "[quarantine]") {
  const auto recipe = shop();
  const auto expires = [&](const std::vector<sample>& faults) {
    const auto history = history_of(faults);
    return policy{history, recipe, judged_at}.has_expired(history.records().front());
  };
  CHECK(expires({stall(expiry).ago(6min), stall(expiry)}));
  CHECK_FALSE(expires({stall(put)}));
  CHECK_FALSE(expires({stall(put).ago(6min).repeated(1s)}));
  CHECK_FALSE(expires({crash(put).ago(2h)}));
  CHECK_FALSE(expires(busy_on({2}, put, 59min)));
  CHECK(expires(busy_on({1, 2, 3}, put, 2h)));
  CHECK_FALSE(expires(busy_on({1, 2, 3, 1}, put, 2h)));
  CHECK_FALSE(expires(busy_on({2, 2}, expiry, 2h)));
}

TEST_CASE("quarantine policy: the end of a session has its author's name", "[quarantine]") {
  const auto fault = crash({timer, "on_session_end", {}, "t1"}).record.notice;
  CHECK_THAT(explain({restriction_state::quarantined, fault}, shop()),
             Catch::StartsWith("hook 'on_session_end' of /shop"));
}

TEST_CASE("fault history: a flood of stalls evicts no quarantine", "[quarantine]") {
  auto samples = busy_on({1, 2, 3, 1}, put, 2h);
  for (const auto& parked : busy_on({2, 2}, expiry, 2h))
    samples.push_back(parked);
  samples.push_back(crash(release).ago(3h));
  samples.resize(2 * fault_history::max_records, busy_on({2}, {call, "get"}).front());
  samples.resize(4 * fault_history::max_records, stall(patrol));
  const auto history = history_of(samples);
  const auto recipe = shop();
  const policy rules{history, recipe, judged_at};
  CHECK(state_of(rules.judge(next_put)) == "quarantined");
  CHECK(state_of(rules.judge(expiry)) == "parked");
  CHECK(state_of(rules.judge(release)) == "call_refused");
  CHECK(state_of(rules.judge(patrol)) == "delayed");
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
    std::vector<fault_record> records(20, stall(put).record);
    for (auto& record : records) {
      record.notice.id = ~(random() % 8);
      record.notice.time.ms += static_cast<std::int64_t>(random() % 4);
      record.notice.cause = random() % 3 == 0 ? "busy" : "stall";
      record = record_of(record.notice);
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
