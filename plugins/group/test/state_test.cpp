/// The states and alarms of a durable group, on three simulated servers.
#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "core/key_hash.hpp"
#include "schemas/group.capnp.h"

namespace groups::state_tests {
namespace {

namespace api = troupe::api::groups;
namespace sdk = troupe::sdk;
using namespace std::chrono_literals;
using troupe::error_code;
using troupe::testing::call_settings;
using methods = api::Groups::Client;

struct host {
  std::string name;
  troupe::session_id session = {};
  std::uint64_t incarnation = 0;
  std::map<std::uint32_t, std::uint64_t> tokens = {};  ///< By partition.
};

struct change {
  std::optional<std::string> state = {};
  std::int64_t wake_after_ms = -1;
  bool ends_alarm = false;
};

struct durable_world : troupe::testing::recipe_fixture {
  explicit durable_world(std::uint64_t seed = 1,
                         std::function<void(sdk::catalog&)> add_types = groups::register_types,
                         const std::string& others = {})
      : recipe_fixture(seed, std::move(add_types), "/groups", "type: recipe.group", others) {}

  template <class Method, class Fill>
  auto start(Method method, Fill fill, const call_settings& how = {}) {
    return begin(method, how, [&](auto params) {
      params.setGroup("g");
      fill(params);
    });
  }
  auto call_as(const host& member, auto method, auto... fill_more) {
    const auto fill = [&](auto params) {
      params.setMember(member.name);
      params.setIncarnation(member.incarnation);
      (fill_more(params), ...);
    };
    return finish(start(method, fill, {member.session}));
  }
  template <class Method>
  auto call_for(const std::string& key, Method method) {
    return finish(start(method, [&](auto params) { params.setKey(sdk::data_of(key)); }));
  }

  std::int64_t now_ms() {
    const auto since_start = ensemble().world().now() - troupe::monotonic_time{};
    return std::chrono::duration_cast<std::chrono::milliseconds>(since_start).count();
  }
  std::uint32_t follower() { return ensemble().leader().value() % 3 + 1; }

  host join(const std::string& name, std::uint32_t server, const std::string& takeover_key = {}) {
    host member{name, session(server)};
    const auto fill = [&](auto params) {
      params.setMember(name);
      params.setFixedPartitions(partitions);
      params.setDurable(true);
      params.setTakeoverKey(takeover_key);
    };
    member.incarnation =
        finish(start(&methods::joinRequest, fill, {member.session}))->getIncarnation();
    if (member.incarnation != 0) read_tokens(member);
    return member;
  }
  void read_tokens(host& member) {
    member.tokens.clear();
    const auto reply = call_as(member, &methods::assignmentRequest);
    for (const auto grant : reply->getAssignment().getOwned())
      member.tokens[grant.getPartition()] = grant.getToken();
  }
  void leave(const host& member) {
    REQUIRE(call_as(member, &methods::leaveRequest).error == error_code::ok);
  }
  auto begin_configure(std::uint32_t count, std::int64_t settle_ms = -1) {
    partitions = count;
    return start(&methods::configureRequest, [&](auto params) {
      params.setPartitions(count);
      params.setSettleMs(settle_ms);
    });
  }
  auto describe() {
    return finish(start(&methods::describeRequest, [](auto) {}));
  }

  auto begin_save(const host& owner, const std::string& key, std::uint64_t version,
                  const change& wanted) {
    return start(&methods::saveStateRequest, [&](auto params) {
      params.setKey(sdk::data_of(key));
      params.setToken(
          owner.tokens.at(static_cast<std::uint32_t>(troupe::groups::key_hash(key) % partitions)));
      params.setVersion(version);
      params.setSetsState(wanted.state.has_value());
      if (wanted.state) params.setState(sdk::data_of(*wanted.state));
      params.setWakeAfterMs(wanted.wake_after_ms);
      params.setEndsAlarm(wanted.ends_alarm);
    });
  }
  auto save(const host& owner, const std::string& key, std::uint64_t version,
            const change& wanted) {
    return finish(begin_save(owner, key, version, wanted));
  }
  /// A member saves this many keys, and leaves.
  void save_many(int count, const change& wanted) {
    const auto owner = join("ann", 1);
    std::vector<troupe::testing::pending_call<api::Groups::SaveStateResults>> calls;
    for (int i = 0; i < count; ++i)
      calls.push_back(begin_save(owner, std::to_string(i), 0, wanted));
    for (const auto pending : calls)
      REQUIRE(finish(pending).error == error_code::ok);
    leave(owner);
  }
  auto load(const std::string& key) { return call_for(key, &methods::loadStateRequest); }
  auto take(const host& owner, std::uint32_t limit = 100) {
    return finish(start(&methods::takeAlarmsRequest, [&](auto params) {
      params.setLimit(limit);
      auto grants = params.initGrants(static_cast<unsigned>(owner.tokens.size()));
      for (unsigned i = 0; const auto& [partition, token] : owner.tokens) {
        grants[i].setPartition(partition);
        grants[i++].setToken(token);
      }
    }));
  }

  std::uint32_t partitions = 4;
};

/// The first sentence of each finding, by the finding's name.
using sentences = std::map<std::string, std::string>;

class findings_poller final : public sdk::leader_task {
public:
  findings_poller(sdk::leader_context& context, sentences& seen) : context_(context), seen_(seen) {
    poll();
  }

private:
  void poll() {
    sdk::read_findings(context_, [this](const auto& findings) {
      seen_.clear();
      for (const auto& found : findings)
        if (!found.objects.empty()) seen_[found.name] = found.objects.front().sentence;
      next_ = context_.start_timer(2s, [this] { poll(); });
    });
  }

  sdk::leader_context& context_;
  sentences& seen_;
  sdk::timer next_;
};

/// A world in which a second recipe keeps `seen` up to date.
durable_world world_with_findings(sentences& seen) {
  const auto define = [&seen](sdk::recipe& recipe) {
    recipe.while_leading([&seen](sdk::leader_context& context) {
      return std::make_unique<findings_poller>(context, seen);
    });
  };
  const auto add_types = [define](sdk::catalog& types) {
    groups::register_types(types);
    types.add(sdk::recipe_type(
        {.name = "recipe.poller", .summary = "Reads the findings.", .define = define}, {}, {}));
  };
  return durable_world{1, add_types, "  poller: { type: recipe.poller, mount: /poller }\n"};
}

/// Compares random calls with a map, while leaders crash and the partitions change.
class state_model {
public:
  explicit state_model(std::uint64_t seed) : test_(seed), random_(seed) {
    server_ = test_.follower();
    owner_ = test_.join("ann", server_);
  }

  void step() {
    const auto& key = keys_[random_.below(keys_.size())];
    const auto choice = random_.below(20);
    if (choice < 9)
      save(key);
    else if (choice < 14)
      take();
    else if (choice < 17)
      test_.run_for(std::chrono::milliseconds{random_.below(1500)});
    else if (choice < 18)
      erase(key);
    else
      hand_over();
    const auto loaded = test_.load(key);
    REQUIRE(sdk::view_of(loaded->getState()) == stored_[key].state);
    REQUIRE(loaded->getVersion() == stored_[key].version);
    REQUIRE(loaded->getAlarm() == stored_[key].alarm);
  }

  void check_list() {
    std::erase_if(stored_, [](const auto& entry) { return entry.second.version == 0; });
    const auto page = test_.finish(test_.start(&methods::listStatesRequest, [](auto) {}));
    REQUIRE(page->getStates().size() == stored_.size());
    for (const auto listed : page->getStates()) {
      const auto& expected = stored_.at(std::string{sdk::view_of(listed.getKey())});
      CHECK(listed.getBytes() == expected.state.size());
      CHECK(listed.getFirings() == expected.firings);
      CHECK((listed.getWakeInMs() >= 0) == (expected.alarm != 0));
    }
  }

private:
  /// The ensemble's time may lose this much against the simulation's, such as in an election.
  static constexpr std::int64_t slack_ms = 100;

  struct entry {
    std::string state = {};
    std::uint64_t version = 0, alarm = 0;
    std::int64_t earliest_ms = 0, latest_ms = 0;  ///< The alarm is due between these times.
    std::uint32_t firings = 0;
  };

  void defer(entry& stored, std::int64_t began_ms, std::int64_t delay_ms) {
    stored.earliest_ms = began_ms + delay_ms;
    stored.latest_ms = test_.now_ms() + delay_ms + slack_ms;
  }

  void save(const std::string& key) {
    auto& stored = stored_[key];
    change wanted{.ends_alarm = random_.chance(1, 4)};
    if (random_.chance(2, 3)) wanted.state = std::string(random_.below(3), 'x');
    if (random_.chance(1, 2)) wanted.wake_after_ms = static_cast<std::int64_t>(random_.below(2000));
    REQUIRE(test_.save(owner_, key, stored.version + 1, wanted).error == error_code::bad_version);
    const auto began_ms = test_.now_ms();
    const auto pending = test_.begin_save(owner_, key, stored.version, wanted);
    if (const auto leader = test_.ensemble().leader(); leader != server_ && random_.chance(1, 8)) {
      test_.run_for(std::chrono::microseconds{random_.below(6000)});
      test_.ensemble().crash(leader.value());
      REQUIRE(test_.ensemble().heal());
    }
    const auto saved = test_.finish(pending);
    const bool sets_alarm = wanted.wake_after_ms >= 0;
    const bool changes = wanted.state || sets_alarm || (wanted.ends_alarm && stored.alarm != 0);
    stored.state = wanted.state.value_or(stored.state);
    if (sets_alarm || wanted.ends_alarm) {
      stored.alarm = sets_alarm ? saved->getVersion() : 0;
      stored.firings = 0;
      defer(stored, began_ms, wanted.wake_after_ms);
    }
    if (stored.state.empty() && stored.alarm == 0 && !sets_alarm) {
      stored.version = 0;
    } else if (changes) {
      REQUIRE(saved->getVersion() > last_version_);
      stored.version = last_version_ = saved->getVersion();
    }
    REQUIRE(saved->getVersion() == stored.version);
    REQUIRE(saved->getAlarm() == stored.alarm);
  }

  void take() {
    const auto began_ms = test_.now_ms();
    const auto taken = test_.take(owner_);
    for (const auto alarm : taken->getAlarms()) {
      auto& stored = stored_.at(std::string{sdk::view_of(alarm.getKey())});
      REQUIRE(alarm.getAlarm() == stored.alarm);
      REQUIRE(test_.now_ms() >= stored.earliest_ms);
      defer(stored, began_ms, std::min(1000 << std::min(stored.firings++, 6U), 60'000));
    }
    bool has_alarms = false;
    for (const auto& [key, stored] : stored_) {
      if (stored.alarm == 0) continue;
      has_alarms = true;
      REQUIRE(began_ms + taken->getNextMs() <= stored.latest_ms);
    }
    REQUIRE((has_alarms ? taken->getNextMs() > 0 : taken->getNextMs() == -1));
  }

  void erase(const std::string& key) {
    const auto expected = stored_[key].version == 0 ? error_code::no_node : error_code::ok;
    REQUIRE(test_.call_for(key, &methods::deleteStateRequest).error == expected);
    stored_[key] = {};
  }

  void hand_over() {
    const auto previous = owner_;
    test_.leave(owner_);
    const bool resizes = random_.chance(1, 2);
    if (resizes) {
      const auto count = static_cast<std::uint32_t>(1 + random_.below(6));
      REQUIRE(test_.finish(test_.begin_configure(count)).error == error_code::ok);
    }
    server_ = test_.follower();
    owner_ = test_.join("ann", server_);
    REQUIRE(test_.take(previous)->getNextMs() == -1);
    if (resizes) return;
    const auto& key = keys_.front();
    REQUIRE(test_.save(previous, key, stored_[key].version, {"old"}).error == error_code::fenced);
  }

  const std::vector<std::string> keys_{
      "a", "", "a/b", ".sdk", std::string{"\0\xff", 2}, "\xfe", std::string(3000, 'k')};
  durable_world test_;
  troupe::prng random_;
  std::uint32_t server_ = 0;  ///< Has the owner's session.
  host owner_;
  std::map<std::string, entry> stored_;
  std::uint64_t last_version_ = 0;
};

}  // namespace

TEST_CASE("states and alarms follow their model", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(20); ++seed) {
    INFO("seed " << seed);
    state_model model{seed};
    for (int step = 0; step < 120; ++step)
      model.step();
    model.check_list();
  }
}

TEST_CASE("an isolated leader answers no load", "[simulation]") {
  durable_world test;
  const auto ann = test.join("ann", test.follower());
  REQUIRE(test.save(ann, "a", 0, {"old"}).error == error_code::ok);
  const auto leader = test.ensemble().leader().value();
  test.ensemble().isolate(leader);
  const auto pending =
      test.start(&methods::loadStateRequest, [](auto params) { params.setKey(sdk::data_of("a")); });
  test.run_for(100ms);
  CHECK_FALSE(test.is_answered(pending));
  REQUIRE(test.ensemble().heal());
  CHECK(sdk::view_of(test.finish(pending)->getState()) == "old");
}

TEST_CASE("a clock step moves no alarm", "[simulation]") {
  durable_world test;
  const auto ann = test.join("ann", 1);
  REQUIRE(test.save(ann, "soon", 0, {.wake_after_ms = 100'000}).error == error_code::ok);
  REQUIRE(test.save(ann, "never", 0, {.wake_after_ms = INT64_MAX}).error == error_code::ok);
  test.step_calendar(1h);
  CHECK(test.take(ann)->getAlarms().size() == 0);
  test.step_calendar(-2h);
  CHECK(test.take(ann)->getAlarms().size() == 1);
}

TEST_CASE("an alarm that no host takes is a finding", "[simulation]") {
  sentences seen;
  auto test = world_with_findings(seen);
  test.save_many(1, {"x", 100'000});
  test.run_for(150s);
  CHECK(seen.empty());
  test.run_for(25s);
  CHECK_THAT(seen["group_alarms_overdue"], Catch::EndsWith("because the group has no host."));
  const auto ann = test.join("ann", 1);
  test.run_for(15s);
  CHECK_THAT(seen["group_alarms_overdue"], Catch::EndsWith("more than a minute late."));
  CHECK(test.take(ann)->getAlarms().size() == 1);
  test.run_for(15s);
  CHECK(seen.empty());
}

TEST_CASE("alarms that repeat are a finding until all have ended", "[simulation]") {
  sentences seen;
  auto test = world_with_findings(seen);
  const auto ann = test.join("ann", test.follower());
  for (const auto* const key : {"a", "b"})
    REQUIRE(test.save(ann, key, 0, {"x", 0}).error == error_code::ok);
  const auto fire = [&] {
    test.run_for(20s);
    const auto count = test.take(ann)->getAlarms().size();
    test.run_for(15s);
    return count;
  };
  const auto end_alarm = [&](const std::string& key) {
    return test.save(ann, key, test.load(key)->getVersion(), {.ends_alarm = true}).error;
  };
  for (int firing = 1; firing <= 6; ++firing) {
    CHECK(seen.empty());
    REQUIRE(fire() == 2);
  }
  const bool names_a = seen["group_alarms_failing"].starts_with("The alarm of the key a ");
  const std::string named = names_a ? "a" : "b", other = names_a ? "b" : "a";
  CHECK_THAT(seen["group_alarms_failing"], Catch::Contains("key " + named + " of the group g"));
  REQUIRE(end_alarm(named) == error_code::ok);
  REQUIRE(fire() == 1);
  CHECK_THAT(seen["group_alarms_failing"], Catch::Contains("key " + other + " of the group g"));
  REQUIRE(end_alarm(other) == error_code::ok);
  test.run_for(15s);
  CHECK(seen.empty());
}

TEST_CASE("a stuck key outlasts its member's departure", "[simulation]") {
  sentences seen;
  auto test = world_with_findings(seen);
  const auto ann = test.join("ann", 1);
  test.call_as(ann, &methods::markLeavingRequest);
  test.call_as(ann, &methods::reportRequest, [](auto params) { params.setStuckKeys({"eve"}); });
  test.leave(ann);
  test.join("bob", 1);
  test.run_for(15s);
  CHECK_THAT(seen["group_keys_stuck"], Catch::Matches("The key eve .* the member ann left.*"));
  SECTION("until it returns") { test.join("ann", 1); }
  SECTION("for a limited time") { test.run_for(15min); }
  test.run_for(15s);
  CHECK(seen.empty());
}

TEST_CASE("a restore fences old owners, and repeats no version", "[simulation]") {
  durable_world test;
  auto ann = test.join("ann", 1);
  const auto kept = test.save(ann, "a", 0, {"kept", 0})->getVersion();
  const auto backup = test.ensemble().backup();
  const auto lost = test.save(ann, "a", kept, {"lost"})->getVersion();
  test.ensemble().restore(backup);
  REQUIRE(test.ensemble().start());
  CHECK(test.save(ann, "a", kept, {"old owner"}).error == error_code::fenced);
  test.read_tokens(ann);
  CHECK(test.save(ann, "a", lost, {"old actor"}).error == error_code::bad_version);
  CHECK(test.take(ann)->getAlarms().size() == 1);
  CHECK(test.save(ann, "a", kept, {"new"})->getVersion() > lost);
}

TEST_CASE("a join finishes the steps of a resize or a deletion", "[simulation]") {
  constexpr int count = 1100;
  durable_world test;
  SECTION("a resize keeps all alarms") {
    test.save_many(count, {"x", 0});
    const auto resize = test.begin_configure(7);
    const auto ann = test.join("ann", 1);
    std::set<std::string> keys;
    for (int page = 0; page < 3; ++page) {
      const auto taken = test.take(ann, 1000);
      CHECK((taken->getNextMs() == 0) == (page < 2));
      for (const auto alarm : taken->getAlarms())
        keys.emplace(sdk::view_of(alarm.getKey()));
    }
    CHECK(keys.size() == count);
    CHECK(test.finish(resize).error == error_code::ok);
  }
  SECTION("a deletion leaves no state to the member") {
    test.save_many(count, {"x"});
    const auto deletion =
        test.start(&methods::deleteRequest, [](auto params) { params.setWithStates(true); });
    test.join("ann", 1);
    CHECK(test.finish(deletion).error == error_code::not_empty);
    CHECK(test.describe()->getSummary().getStates() == 0);
  }
}

TEST_CASE("a leaving member loses its partitions during a settle period", "[simulation]") {
  durable_world test;
  auto ann = test.join("ann", 1);
  REQUIRE(test.finish(test.begin_configure(4, 600'000)).error == error_code::ok);
  auto bob = test.join("bob", 2);
  CHECK(test.call_as({"ann", bob.session, ann.incarnation}, &methods::markLeavingRequest).error ==
        error_code::no_auth);
  REQUIRE(test.call_as(ann, &methods::markLeavingRequest).error == error_code::ok);
  CHECK(test.call_as(ann, &methods::assignmentRequest)->getAssignment().getRevoked().size() == 4);
  CHECK(test.describe()->getMembers()[0].getLeaving());
  CHECK(test.save(ann, "a", 0, {"drained"}).error == error_code::ok);
  test.leave(ann);
  test.read_tokens(bob);
  CHECK(bob.tokens.size() == 4);
}

TEST_CASE("a process takes its name back from its lost session", "[simulation]") {
  durable_world test;
  const auto lost = test.join("ann", 1, "secret");
  CHECK(test.join("ann", 2, "other").incarnation == 0);
  CHECK(test.join("ann", 2).incarnation == 0);
  const auto view = test.describe()->getSummary().getView();
  const auto ann = test.join("ann", 2, "secret");
  CHECK(ann.tokens.size() == 4);
  CHECK(test.save(lost, "a", 0, {"x"}).error == error_code::fenced);
  REQUIRE(test.ensemble().client(1).close());
  CHECK(test.save(ann, "a", 0, {"x"}).error == error_code::ok);
  CHECK(test.describe()->getSummary().getView() == view + 1);
}

}  // namespace groups::state_tests
