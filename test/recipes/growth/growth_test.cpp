/// A careful and a careless team share all recipes for weeks (test/README.md).
#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <stdexcept>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "test/recipes/growth/bystander.hpp"
#include "test/recipes/growth/mix.hpp"
#include "test/recipes/growth/team.hpp"

namespace troupe::test::growth {
namespace {

using namespace std::chrono_literals;

/// A shift is a minute of load. Between two shifts all members are paused, so that days pass.
constexpr auto round_length = 10s;
constexpr std::uint64_t rounds_per_shift = 7;
constexpr auto time_between_shifts = 8 * 24h;
constexpr std::size_t team_quota_bytes = std::size_t{384} << 10U;

const char* only_seed() { return std::getenv("TROUPE_SEED"); }

bool is_of_bystander(const std::string& path) { return path.starts_with("/troupe/bystander"); }

class growth_scenario {
public:
  /// The careful team runs the step `leak` once in each shift, with a new name.
  growth_scenario(std::uint64_t seed, std::size_t shifts, std::string leak = {})
      : site_(seed, bystander::mounts()), shifts_(shifts), leak_(std::move(leak)) {}

  std::vector<std::string> run() {
    try {
      site_.add_team("careful", team_quota_bytes);
      site_.add_team("careless", team_quota_bytes);
      with_defaults_.set_up();
      without_expiry_.set_up();
      warm_up();
      const auto start = site_.read_status();
      const auto start_paths = site_.all_paths();
      run_for_both("setup");
      const auto restored_shift = random_below(shifts_);
      for (std::size_t shift = 0; shift < shifts_; ++shift)
        run_shift(shift == restored_shift);
      check_level();
      delete_everything();
      check_return(start, start_paths);
    } catch (const std::exception& error) {
      problems_.insert(std::string{"the run ends early: "} + error.what());
    }
    return {problems_.begin(), problems_.end()};
  }

private:
  std::uint64_t random_below(std::uint64_t end) { return ensemble_.world().random().below(end); }

  bool expect(const team::outcome& result) {
    if (result.error == error_code::no_auth)
      throw std::runtime_error{result.text + "; the users are " + site_.list_users()};
    if (result.error != error_code::ok) problems_.insert(result.text);
    return result.error == error_code::ok;
  }

  void play(team& caller, const mix_section& section) {
    const auto name = caller.new_name();
    for (const auto& step : section.lines)
      if (!expect(caller.run(step, name))) return;
  }

  void run_for_both(std::string_view title) {
    play(careful_, read_mix(title).at(0));
    play(careless_, read_mix(title).at(0));
  }

  void rotate_tokens() {
    careful_.rotate_token(24h);
    careless_.rotate_token(24h);
  }

  /// Lets the recipes create the znodes that they keep for good.
  void warm_up() {
    rotate_tokens();
    run_for_both("setup");
    careful_round(true);
    lose_a_round();
    delete_everything();
  }

  /// A new worker does all waiting tasks. Returns the number of scheduled runs among them.
  std::size_t work(team& owner, bool fails_orders) {
    const auto worker = owner.new_name();
    const auto registered =
        owner.run(R"(tasks register {"worker": "${name}", "jobs": ["*"], "slots": 20})", worker);
    if (&owner == &careful_) expect(registered);
    if (registered.error != error_code::ok) return 0;
    ensemble_.run_for(500ms);
    if (!expect(owner.run(R"(tasks poll {"worker": "${name}"})", worker))) return 0;
    std::size_t scheduled = 0;
    const auto polled = owner.results_of("poll");
    for (const auto& task : polled.at("assignments")) {
      const bool is_scheduled = task.at("job").get<std::string>().ends_with("-tick");
      scheduled += is_scheduled ? 1 : 0;
      const auto attempt = R"([{"name": )" + task.at("name").dump() + R"(, "attempt": )" +
                           task.at("attempt").dump() + R"(, "fence": )" + task.at("fence").dump();
      const auto* const state = fails_orders && !is_scheduled ? "failed" : "succeeded";
      expect(owner.run(R"(tasks append_logs {"worker": "${name}", "chunks": )" + attempt +
                           R"(, "data": "${filler}"}]})",
                       worker));
      expect(owner.run(R"(tasks report {"worker": "${name}", "reports": )" + attempt +
                           R"(, "state": ")" + state + R"("}]})",
                       worker));
    }
    return scheduled;
  }

  std::size_t careful_round(bool fails_orders) {
    careful_.client().open();
    const auto first = random_below(lives_.size());
    for (std::size_t i = 0; i < lives_.size(); ++i)
      play(careful_, lives_[(first + i) % lives_.size()]);
    const auto scheduled = work(careful_, fails_orders);
    careful_.client().close();
    return scheduled;
  }

  /// Returns the findings that must explain the refusals.
  std::set<std::string> hoard() {
    std::set<std::string> needed;
    for (const auto& kind : hoards_) {
      const auto& step = kind.lines.front();
      team::outcome result;
      for (int count = 0; result.error == error_code::ok; ++count) {
        if (count == 1000) throw std::runtime_error{kind.title + " meets no limit"};
        const auto name = careless_.new_name();
        result = careless_.run(step, name);
        if (result.error == error_code::ok && kind.lines.size() > 1)
          undo_.emplace_back(kind.lines[1], name);
      }
      const auto component = step.substr(0, step.find(' '));
      if (result.error == error_code::limit_exceeded)
        needed.insert(component + " object_limit_reached");
      else if (result.error == error_code::quota_exceeded)
        needed.insert(component == "tree" ? "tree quota_acls_full" : "tree quota_nearly_full");
      else
        expect(result);
    }
    return needed;
  }

  void step_clocks(milliseconds by) {
    for (std::uint32_t member = 1; member <= ensemble_.size(); ++member)
      ensemble_.server(member).clock().jump_wall(by);
  }

  void lose_a_round() {
    const auto backup = ensemble_.backup();
    careful_round(false);
    ensemble_.run_for(round_length);
    ensemble_.restore(backup);
    site_.heal();
    release_holds();
  }

  /// A restore holds all counters and unfinished runs. A job without such runs answers `no_node`.
  void release_holds() {
    expect(careful_.run_as_administrator("sync release_counters {}"));
    for (auto* owner : {&careful_, &careless_}) {
      for (const std::string job : {"tick", "order", "later"}) {
        const auto released = owner->run_as_administrator(
            R"(tasks control {"action": "release_held", "job": "${team}-)" + job + R"("})");
        if (released.error != error_code::no_node) expect(released);
      }
    }
  }

  void let_days_pass() {
    site_.skip(time_between_shifts);
    if (random_below(2) == 0) ensemble_.crash(1 + static_cast<std::uint32_t>(random_below(3)));
    site_.heal();
    rotate_tokens();
  }

  void run_shift(bool has_restore) {
    let_days_pass();
    hoard();
    if (has_restore) lose_a_round();
    step_clocks(random_below(2) == 0 ? milliseconds{1h} : milliseconds{-5s});
    careful_.lose_leader_after(random_below(30));
    careless_.client().open();
    work(careless_, true);
    careless_.client().close();
    std::size_t scheduled = 0;
    for (std::uint64_t round = 0; round < rounds_per_shift; ++round) {
      hoard();
      scheduled += careful_round(round % 3 == 0);
      ensemble_.run_for(round_length);
    }
    if (scheduled < rounds_per_shift / 2) problems_.insert("the careful team's schedule stalls");
    if (!leak_.empty()) expect(careful_.run(leak_, careful_.new_name()));
    check_findings();
    check_survivors();
    check_bystanders();
  }

  void check_bystanders() {
    const auto seen = with_defaults_.visit(), expected = without_expiry_.visit();
    if (seen != expected)
      problems_.insert("the bystander sees " + seen + " instead of " + expected);
    if (expected.find("events=4") == std::string::npos)
      problems_.insert("the bystander's watches do not fire: " + expected);
  }

  /// The sizes vary too much to show a slow leak, and the final deletions hide one that is inside a
  /// job or topic. But every retention period passes between two shifts, so a znode that a later
  /// shift has added must be gone after the next. Only the careless team's hoard may stay.
  void check_survivors() {
    const auto paths = site_.all_paths();
    if (first_paths_.empty()) first_paths_ = paths;
    std::map<std::string, zxid> added;
    for (const auto& path : paths) {
      if (first_paths_.contains(path) || path.find("careless") != std::string::npos) continue;
      if (is_of_bystander(path)) continue;
      // A restore leaves one such znode for a job that had no run to release.
      if (path.starts_with("/troupe/tasks/triggers/") && path.ends_with("/held")) continue;
      const auto created = site_.creation_of(path);
      if (!created) continue;
      added.emplace(path, *created);
      if (added_paths_.contains(path) && added_paths_.at(path) == *created)
        problems_.insert(path + " outlasts a shift");
    }
    added_paths_ = std::move(added);
  }

  void check_findings() {
    const auto before = hoard();
    ensemble_.run_for(6s);
    const auto status = site_.read_status();
    const auto has = [&](const std::string& finding) { return status.findings.contains(finding); };
    for (const auto& needed : hoard())
      if (before.contains(needed) && !has(needed))
        problems_.insert("a lasting refusal lacks the finding " + needed);
    if (!has("tasks scheduler_no_worker") && !has("tasks scheduler_quota_full"))
      problems_.insert("the careless team's jobs stall without a finding");
    sizes_.push_back(status.sizes);
    if (!only_seed()) return;
    for (const auto& [name, size] : status.sizes)
      if (size != 0) std::cout << name << '=' << size << ", ";
    std::cout << '\n';
  }

  void check_level() {
    for (const auto& [name, last] : sizes_.back()) {
      std::uint64_t peak = 0;
      for (std::size_t shift = 0; shift < (sizes_.size() + 1) / 2; ++shift)
        peak = std::max(peak, sizes_[shift][name]);
      // The sizes vary with the time since the scheduler's last compaction.
      if (last > peak + peak / 8 + 10)
        problems_.insert(name + " grows from " + std::to_string(peak) + " to " +
                         std::to_string(last));
    }
  }

  void delete_everything() {
    for (const auto& [step, name] : std::exchange(undo_, {}))
      expect(careless_.run(step, name));
    // Pending events would create their targets again. These two steps may find nothing.
    careless_.run(R"(triggers delete {"name": "on_failure:tasks:${team}-order"})");
    ensemble_.run_for(2s);
    run_for_both("teardown");
    for (auto* owner : {&careful_, &careless_})
      owner->run(R"(queues purge {"queue": "${team}-signals"})");
    ensemble_.run_for(20s);
  }

  void check_return(const shared_site::status& start, const std::set<std::string>& start_paths) {
    auto end = site_.read_status();
    // Each user keeps its newest 1,000 expired tokens, for the rules that they have defined.
    constexpr std::size_t expired_token_bytes = 53;
    end.sizes.at("tree size_bytes") -= 2 * shifts_ * expired_token_bytes;
    for (const auto& finding : end.findings)
      problems_.insert("the finding " + finding + " outlasts its cause");
    for (const auto& path : site_.all_paths())
      if (start_paths.contains(path) ? path.find("careful-") != std::string::npos
                                     : !path.ends_with("/.sdk/timers") && !is_of_bystander(path))
        problems_.insert(path + " is left over");
    for (const auto& [name, size] : end.sizes) {
      if (size > start.sizes.at(name) + start.sizes.at(name) / 20)
        problems_.insert(name + " ends at " + std::to_string(size) + " instead of " +
                         std::to_string(start.sizes.at(name)));
    }
  }

  shared_site site_;
  const std::size_t shifts_;
  const std::string leak_;
  testing::sim_ensemble& ensemble_ = site_.ensemble();
  team careful_{site_, "careful", 1}, careless_{site_, "careless", 2};
  bystander with_defaults_{site_, false}, without_expiry_{site_, true};
  const std::vector<mix_section> lives_ = read_mix("life"), hoards_ = read_mix("hoard");
  std::vector<std::pair<std::string, std::string>> undo_;    ///< Steps, each with its name.
  std::vector<std::map<std::string, std::uint64_t>> sizes_;  ///< At the end of each shift.
  std::set<std::string> first_paths_;                        ///< At the end of the first shift.
  std::map<std::string, zxid> added_paths_;  ///< The others of the last shift, with their czxids.
  std::set<std::string> problems_;
};

void run_growth(std::uint64_t seeds, std::size_t shifts) {
  if (!only_seed()) sdk::log::set_level(sdk::log::level::none);
  const std::uint64_t first = only_seed() ? std::stoull(only_seed()) : 1;
  for (auto seed = first; seed <= (only_seed() ? first : seeds); ++seed) {
    std::string lines;
    for (const auto& problem : growth_scenario{seed, shifts}.run())
      lines += problem + "\n";
    INFO("TROUPE_SEED=" << seed << "\n" << lines);
    CHECK(lines.empty());
  }
  sdk::log::set_level(sdk::log::level::info);
}

TEST_CASE("two teams for three weeks") { run_growth(testing::seed_count(100), 3); }

TEST_CASE("two teams for a month", "[long]") { run_growth(testing::seed_count(5), 4); }

TEST_CASE("a leak of one znode in each shift is found", "[long]") {
  sdk::log::set_level(sdk::log::level::none);
  const auto problems =
      growth_scenario{1, 3,
                      R"(topics seek {"topic": "${team}-log", "group": "${name}", "to": "latest",
                                      "create": true})"}
          .run();
  sdk::log::set_level(sdk::log::level::info);
  CAPTURE(problems);
  REQUIRE(problems.size() == 1);
  CHECK(problems.front().ends_with("outlasts a shift"));
}

TEST_CASE("two teams for a year", "[long]") { run_growth(1, 46); }

}  // namespace
}  // namespace troupe::test::growth
