/// A job's variables, secrets, parameters and dates, and the fire times of a pause.

#include <catch2/catch.hpp>

#include "core/cron/dates.hpp"
#include "core/znodes/text.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/work.hpp"
#include "triggered.hpp"

namespace scheduler_tests {
namespace {

constexpr duration inputs_hour = 60 * minute, inputs_day = 24 * inputs_hour;
constexpr instant christmas_2026 = 1'798'156'800'000;  // 2026-12-25T00:00:00Z

/// A job in a zone that is one hour ahead of UTC. It is noon on 23 December.
struct zoned_job : triggered {
  zoned_job() {
    common.zones = [this](std::string_view name) { return name.empty() ? &utc : &ahead; };
    tree.set_time({christmas_2026 - 36 * inputs_hour});
    definition.schedule = "30 0 * * *";
    definition.zone = "Africa/Lagos";
  }
  tally advance(duration by) {
    pass(by);
    return decide([](book& with) {
      scheduler::tick(with, 100);
      return with.seen;
    });
  }
  std::string explain(const std::string& name) {
    return decide([&](book& with) { return find_outcome(with, "j", name); });
  }
  void start(const std::string& key, const std::string& parameters = {}) {
    decide([&](book& with) { request_run(with, {"j", {key, parameters}}); });
  }

  time_zone ahead{absl::FixedTimeZone(3600)};
  job_definition definition = job("j", {task("a")});
};

/// The fire time of the local date that is `days` after Christmas.
constexpr instant fire_time_at(int days) {
  return christmas_2026 + days * inputs_day - 30 * minute;
}

std::string problem_with(const auto& change) {
  auto definition = job("j", {task("a")});
  definition.schedule = "@daily";
  change(definition);
  const auto checked = check_new_job(definition);
  return checked ? std::string{"valid"} : checked.error().message;
}

TEST_CASE("names of variables and secrets are checked", "[inputs]") {
  const auto name = GENERATE(as<std::string>{}, "", "../key", "/etc/key", ".", "A=B", "1A", "A B",
                             "TROUPE_DATE", std::string("A\0B", 3), std::string(129, 'A'));
  CHECK_THAT(problem_with([&](auto& j) { j.env[name] = "x"; }), Catch::Contains("in env"));
  CHECK_THAT(problem_with([&](auto& j) { j.tasks[0].secrets = {name}; }),
             Catch::Contains("the task \"a\"") && Catch::Contains("in secrets"));
}

TEST_CASE("a job's inputs have limits", "[inputs]") {
  using Catch::Contains;
  CHECK(problem_with([](auto& j) { j.env["_a1"] = "x=\n"; }) == "valid");
  CHECK_THAT(problem_with([](auto& j) { j.env["A"].assign(1, '\0'); }), Contains("zero byte"));
  CHECK_THAT(problem_with([](auto& j) { j.env["A"].assign(16'384, 'x'); }), Contains("16384"));
  CHECK_THAT(problem_with([](auto& j) { j.parameters.assign(65'537, 'x'); }), Contains("65536"));
  CHECK_THAT(problem_with([](auto& j) { j.job_set = "a\n"; }), Contains("job_set"));
  CHECK_THAT(problem_with([](auto& j) { j.on_failure.job = "a/b"; }), Contains("job name"));
  CHECK_THAT(problem_with([](auto& j) { j.on_failure.queue = j.on_failure.topic = "x"; }),
             Contains("several actions"));
  for (const char* date : {"02-29", "12-25", "2028-02-29"})
    CHECK(problem_with([&](auto& j) { j.skip_dates = {date}; }) == "valid");
  for (const char* date : {"", "2027-02-29", "25-12", "1-1", "2027-3-26", " 2027-03-26", "12/25"})
    CHECK_THAT(problem_with([&](auto& j) { j.skip_dates = {date}; }), Contains("not a date"));
}

TEST_CASE("only new definitions have a bound on an error's backoff", "[inputs]") {
  auto definition = job("j", {task("a")});
  definition.tasks[0].retry.errors = {{"busy", true, max_duration + 1}};
  CHECK(static_cast<bool>(check_job(definition)));
  CHECK_FALSE(static_cast<bool>(check_new_job(definition)));
}

TEST_CASE("a schedule may end with its zone", "[inputs]") {
  const auto split = [](std::string text, std::string zone = {}) {
    return move_zone_prefix(text, zone) ? std::string{"error"} : text + "|" + zone;
  };
  CHECK(split("15 4 * * * UTC") == "15 4 * * *|UTC");
  CHECK(split("@daily  Europe/Berlin ") == "@daily|Europe/Berlin");
  CHECK(split("0 4 * * MON/2") == "0 4 * * MON/2|");
  CHECK(split("15 4 * * * UTC", "Europe/Berlin") == "error");
}

TEST_CASE("a skipped date has no run, is explained, and is not missed", "[inputs]") {
  zoned_job f;
  f.definition.skip_dates = {GENERATE(as<std::string>{}, "12-25", "2026-12-25")};
  f.define(f.definition);
  CHECK(f.advance(11 * inputs_hour + 30 * minute + 100).missed == 0);
  CHECK(f.trigger().next == fire_time_at(1));
  CHECK(f.advance(inputs_day).missed == 0);
  CHECK(f.advance(inputs_day).missed == 0);
  CHECK(f.runs() == std::set<std::string>{run_of(fire_time_at(-1)), run_of(fire_time_at(1))});
  CHECK_THAT(f.explain(run_of(fire_time_at(0))),
             Catch::Contains("2026-12-25 is in the job's skip_dates"));

  const auto from = fire_time_at(-2), until = fire_time_at(5);
  CHECK(f.decide([&](book& with) { return backfill_times(with, "j", from, until, 9); }) ==
        std::vector<instant>{from, fire_time_at(-1), fire_time_at(1)});
  f.decide([&](book& with) { backfill(with, "j", from, until, 9); });
  f.advance(100);
  CHECK(f.runs().size() == 3);
  CHECK(f.runs().contains(run_of(from)));
}

TEST_CASE("a schedule whose dates are all skipped is never due", "[inputs]") {
  auto when = parse_schedule("0 0 25 12 *", {}, false);
  when->skipped.dates = {"12-25"};
  CHECK_FALSE(next_after(*when, christmas_2026 - inputs_day));
}

TEST_CASE("a run without parameters gets the job's", "[inputs]") {
  zoned_job f;
  f.definition.parameters = "region=eu";
  f.define(f.definition);
  CHECK_THAT(f.explain(""), Catch::Contains(" last=- "));
  f.start("plain");
  f.start("own", "region=us");
  f.advance(12 * inputs_hour);
  CHECK(f.parameters_of("j", "k-plain") == "region=eu");
  CHECK(f.parameters_of("j", "k-own") == "region=us");
  CHECK(f.parameters_of("j", run_of(fire_time_at(-1))) == "region=eu");
}

TEST_CASE("a task with inputs waits for a worker that supports them", "[inputs]") {
  zoned_job f;
  f.definition.env = {{"LANG", "C"}, {"STAGE", "prod"}};
  f.definition.secrets = {"KEY"};
  f.definition.tasks[0].env = {{"STAGE", "test"}};
  f.definition.tasks[0].secrets = {"KEY", "DB"};
  f.define(f.definition);
  f.advance(12 * inputs_hour);
  f.worker("old", 1);
  f.worker("env", 2, "slots: 4\nfeatures: env");
  CHECK(f.assign().given_out == 0);
  CHECK(f.decide([](book& with) {
    return look_into(with, classes_after(with, {}, 1).at(0)).what.obstacle;
  }) == to_string(obstacle::feature));

  f.worker("new", 3, "slots: 4\nfeatures: env,secrets");
  REQUIRE(f.assign().given_out == 1);
  const auto entry = entry_of({"j", run_of(fire_time_at(-1)), "a"});
  const auto given = read_assignment(f.node_data("/tasks/eu/inbox/new/" + entry));
  REQUIRE(static_cast<bool>(given));
  CHECK(given->env == variables{{"LANG", "C"}, {"STAGE", "test"}});
  CHECK(given->secrets == std::vector<std::string>{"DB", "KEY"});
  CHECK(given->fire_time == "2026-12-24T00:30:00+01:00");
  CHECK(given->date == "2026-12-24");
}

TEST_CASE("the fire times of a pause are missed, however recent they are", "[inputs]") {
  const bool whole_mount = GENERATE(false, true);
  const bool skips = GENERATE(false, true);
  zoned_job f;
  f.definition.schedule = "*/10 * * * * *";
  f.definition.misfire.policy = skips ? misfire_policy::skip : misfire_policy::fire_once;
  f.define(f.definition);
  const auto set_paused = [&](bool paused) {
    f.decide([&](book& with) {
      if (whole_mount) return pause_all(with, paused);
      pause_job(with, "j", paused);
    });
  };
  set_paused(true);
  f.advance(2 * minute + 1'000);
  set_paused(false);
  f.advance(whole_mount ? 10'100 : 100);
  // The first fire time after the mount's pause has come by now, and is not lost.
  const auto expected = (skips ? 0U : 1U) + (whole_mount ? 1U : 0U);
  CHECK(f.runs().size() == expected);
  f.advance(10'000);
  CHECK(f.runs().size() == expected + 1);
}

TEST_CASE("a new leader reads the zones of older revisions", "[inputs]") {
  zoned_job f;
  f.define(f.definition);
  f.definition.zone = "Asia/Tokyo";
  f.define(f.definition);
  const std::vector<std::string> jobs{"j"};
  const auto found = f.decide([&](book& with) { return zones_of_all_revisions(with, jobs); });
  CHECK(found.zones == std::vector<std::string>{"Africa/Lagos", "Asia/Tokyo"});
  CHECK(found.jobs_read == 1);
}

TEST_CASE("a batch for one free slot reads little, and takes the highest priority", "[inputs]") {
  zoned_job f;
  for (int i = 0; i < 100; ++i)
    f.definition.tasks.push_back(task("t" + std::to_string(i)));
  f.definition.tasks.back().priority = 5;
  f.define(f.definition);
  f.start("1");
  f.worker("w", 1, "slots: 1");
  f.tree.stats.max_accesses = 0;
  CHECK(f.assign().given_out == 1);
  CHECK(f.tree.stats.max_accesses < 100);
  CHECK(f.record({"j", "k-1", "t99"}).state == task_state::assigned);
}

TEST_CASE("a stray znode at the head of a queue hides no task from one free slot", "[inputs]") {
  zoned_job f;
  f.definition.tasks.push_back(task("only"));
  f.define(f.definition);
  f.start("1");
  const auto place = f.record({"j", "k-1", "only"}).place;
  REQUIRE_FALSE(place.empty());
  f.put_node(std::string{troupe::parent_path(place)} + "/-stray", "");
  f.worker("w", 1, "slots: 1");
  CHECK(f.assign().given_out == 1);
}

}  // namespace
}  // namespace scheduler_tests
