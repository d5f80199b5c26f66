/// Seeded runs of three hosts in the model of entity_model.hpp.
#include <troupe/testing/recipe_fixture.hpp>

#include "test/recipes/patterns/entity_model.hpp"

namespace troupe::groups::routing::model {
namespace {

constexpr std::uint64_t key_count = 10;

enum class mode : std::uint8_t { transient, durable };

limits limits_for(mode kind, std::size_t max_buffered, duration stop_timeout) {
  return {.partitions = 4,
          .max_buffered = max_buffered,
          .idle_timeout = duration{800},
          .request_timeout = stop_timeout + duration{2'000},
          .stop_timeout = stop_timeout,
          .is_durable = kind == mode::durable,
          .max_unanswered = 4};
}

class cluster {
public:
  cluster(const limits& options, std::uint64_t seed) : all{options, std::mt19937_64{seed}} {
    all.awaits = seed % 2 == 0;
    all.is_slow = seed % 4 >= 2;
    for (std::size_t i = 0; i < 3; ++i)
      hosts.push_back(&processes_.emplace_back(all, i));
  }

  void run_for(duration period, bool with_calls) {
    for (const auto end = all.now + period; all.now < end; all.now += duration{10}) {
      all.run_services();
      for (auto& host : hosts) {
        if (host->is_dead && all.chance(50)) {
          all.truth.addresses.erase(host->self);
          host = &processes_.emplace_back(all, processes_.size());
        }
        assign_partitions();
        if (host->is_dead) continue;
        host->step();
        if (host->is_dead || all.now < host->paused_until) continue;
        if (with_calls && all.chance(all.has_faults ? 8 : 20)) host->submit(random_keys(), nullptr);
        if (all.fault(900)) host->begin_stop();
      }
    }
  }

  /// Without faults, all requests end, all alarms fire, and all entities become idle.
  void check_rest() {
    for (const auto* host : hosts) {
      REQUIRE(host->core.is_drained());
      REQUIRE((host->requests.empty() && host->saves.empty()));
      REQUIRE((host->core.unreachable().empty() && host->core.stuck_keys().empty()));
    }
    for (const auto& [key, stored] : all.records) {
      const auto& saved = all.acknowledged[key];
      REQUIRE(stored.alarm == 0);
      REQUIRE((saved.empty() || stored.value >= *saved.rbegin()));
    }
    for (const auto& made : all.calls)
      expect(!made.is_delivered || !made.error || *made.error >= failure::entity_failed,
             "a delivered request is declared safe to repeat");
  }

  world all;
  std::vector<process*> hosts;

private:
  /// Actors that await their calls would deadlock in a cycle, so their keys ascend.
  std::vector<std::string> random_keys() {
    std::vector<std::string> keys;
    for (auto key = all.random() % key_count; key < key_count && keys.size() < 3;) {
      keys.push_back("key" + std::to_string(key));
      if (all.chance(2)) break;
      key = all.awaits ? key + 1 + all.random() % 4 : all.random() % key_count;
    }
    return keys;
  }

  void assign_partitions() {
    std::vector<member_id> assignees;
    for (const auto& [member, address] : all.truth.addresses)
      if (!all.leaving.contains(member)) assignees.push_back(member);
    const bool is_restored = all.fault(2000);
    std::size_t next = 0;
    for (auto& grant : all.truth.partitions) {
      const auto assignee = assignees.empty() ? 0 : assignees[next++ % assignees.size()];
      if (!all.truth.addresses.contains(grant.owner)) grant = {};
      if (grant.owner == 0 || is_restored) grant.token = ++all.zxid;
      if (grant.owner == 0) grant.owner = assignee;
      grant.is_revoked = grant.owner != assignee;
    }
  }

  std::deque<process> processes_;
};

std::set<failure> run_faults(mode kind, std::uint64_t seed) {
  INFO("mode " << static_cast<int>(kind) << ", seed " << seed);
  cluster run{limits_for(kind, 30, duration{600}), seed};
  run.all.has_faults = true;
  run.run_for(duration{20'000}, true);
  run.all.has_faults = run.all.sets_alarms = false;
  run.run_for(duration{40'000}, false);  // This outlasts the wait for an unanswered wake.
  run.check_rest();

  const auto faulty_calls = run.all.calls.size();
  for (auto* const host : run.hosts) {
    for (std::uint64_t key = 0; key < key_count; ++key)
      host->submit({"key" + std::to_string(key)}, nullptr);
    run.run_for(duration{3'000}, false);
  }
  run.check_rest();
  for (auto i = faulty_calls; i < run.all.calls.size(); ++i)
    REQUIRE((run.all.calls[i].is_delivered && !run.all.calls[i].error));
  return run.all.failures;
}

void run_rolling_restart(mode kind, std::uint64_t seed) {
  INFO("mode " << static_cast<int>(kind) << ", seed " << seed);
  cluster run{limits_for(kind, 1'000, duration{10'000}), seed};
  while (run.all.truth.addresses.size() < run.hosts.size())
    run.run_for(duration{500}, true);
  run.run_for(duration{2'000}, true);
  for (auto& host : run.hosts) {
    const auto* const stopped = host;
    host->begin_stop();
    while (host == stopped)
      run.run_for(duration{1'000}, true);
    run.run_for(duration{2'000}, true);
  }
  run.all.sets_alarms = false;
  run.run_for(duration{8'000}, false);
  for (const auto& made : run.all.calls) {
    expect(made.is_over && (made.enters_stopping_member ? made.error == failure::member_stopped
                                                        : made.is_delivered && !made.error),
           "a planned handover fails a request");
  }
  run.check_rest();
  REQUIRE(run.all.handled_alarms.empty() == (kind != mode::durable));
}

bool delivers_once_and_in_order(planted_bug bug, std::uint64_t seed) {
  cluster run{limits_for(mode::durable, 30, duration{600}), seed};
  run.all.bug = bug;
  run.all.has_messages = run.all.has_faults = true;
  run.run_for(duration{20'000}, true);
  run.all.has_faults = run.all.sets_alarms = false;
  run.run_for(duration{60'000}, false);
  REQUIRE_FALSE(run.all.mailboxes.empty());
  if (bug == planted_bug::none) run.check_rest();
  return run.all.has_handled_each_message_once_in_order();
}

}  // namespace

TEST_CASE("entities: each saved message takes effect once and in order, through random faults") {
  for (std::uint64_t seed = 1; seed <= 4 + testing::seed_count(4); ++seed) {
    INFO("seed " << seed);
    REQUIRE(delivers_once_and_in_order(planted_bug::none, seed));
  }
  for (const auto bug :
       {planted_bug::stores_message_of_refused_save, planted_bug::keeps_handled_message,
        planted_bug::delivers_newest_message}) {
    INFO("planted bug " << static_cast<int>(bug));
    bool is_found = false;
    for (std::uint64_t seed = 1; seed <= 10 && !is_found; ++seed)
      is_found = !delivers_once_and_in_order(bug, seed);
    CHECK(is_found);
  }
}

TEST_CASE("entities: routers keep their guarantees through random faults") {
  const auto kind = GENERATE(mode::transient, mode::durable);
  std::set<failure> failures;
  for (std::uint64_t seed = 1; seed <= 10 + testing::seed_count(5); ++seed)
    failures.merge(run_faults(kind, seed));
  failures.erase(failure::overloaded);  // Only some modes reach it.
  CHECK(failures.size() == static_cast<std::size_t>(failure::returned) + 1);
}

TEST_CASE("entities: a rolling restart fails only requests that enter at a stopping member") {
  const auto kind = GENERATE(mode::transient, mode::durable);
  for (std::uint64_t seed = 1; seed <= 10 + testing::seed_count(5); ++seed)
    run_rolling_restart(kind, seed);
}

}  // namespace troupe::groups::routing::model
