/// The standard keys of job files, beside the schema's field names.
#include <catch2/catch.hpp>

#include "client/commands/codec/job_file.hpp"
#include "client/commands/job_check.hpp"

namespace {

using troupe::cli::looks_like_job_file;
using troupe::cli::read_job_file;
using troupe::cli::show_job;

constexpr const char* with_standard_keys = R"(
name: j
timezone: Europe/Berlin
repeat_dst: true
unique_keys: true
jitter: 1s
max_missed: 2
misfire_tolerance: 3s
start_deadline: 4s
max_active: 5
max_queued: 6
worker_grace: 7s
cancel_grace: 8s
history_days: 9
follows: other
follow_rule: all_done
sla: 1h30m
tasks:
  - { name: b, command: "echo 1", depends_on: a, for_each: a, max_items: 2, delay: 3ms,
      max_attempts: 4, backoff: 5s, max_backoff: 6m, growth_percent: 700, max_losses: 9,
      start_timeout: 1s, timeout: 5m, total_timeout: 1d, heartbeat_timeout: 2s, sla: 3s,
      resources: { cpu: 2 }, demand: { pool: p }, labels: gpu, anti_affinity: x,
      errors: [ { error_class: exit-3, backoff: 1m } ] }
)";

constexpr const char* with_field_names = R"(
name: j
zone: Europe/Berlin
repeatDst: true
uniqueKeys: true
spreadMs: 1000
mostMissed: 2
toleranceMs: 3000
startDeadlineMs: 4000
mostActive: 5
mostQueued: 6
graceMs: 7000
cancelGraceMs: 8000
daysKept: 9
follows: [ other ]
followRule: all_done
promiseMs: 5400000
tasks:
  - { name: b, command: "echo 1", upstream: [ a ], eachOf: a, mostItems: 2, delayMs: 3,
      mostAttempts: 4, backoffMs: 5000, longestBackoffMs: 360000, growthPercent: 700, mostLosses: 9,
      scheduleToStartMs: 1000, startToCloseMs: 300000, scheduleToCloseMs: 86400000,
      heartbeatMs: 2000, promiseMs: 3000,
      demand: { needs: { cpu: 2 }, pool: p, labels: [ gpu ], apart: x },
      errors: [ { errorClass: exit-3, backoffMs: 60000 } ] }
)";

std::string job_errors(const std::string& text) { return read_job_file("job", text).errors; }

}  // namespace

TEST_CASE("job keys: the standard keys define the same job as the field names", "[commands]") {
  REQUIRE(job_errors(with_standard_keys).empty());
  REQUIRE(job_errors(with_field_names).empty());
  CHECK(show_job(read_job_file("a", with_standard_keys).jobs.at(0).job) ==
        show_job(read_job_file("b", with_field_names).jobs.at(0).job));
}

TEST_CASE("job keys: a job is shown with the standard keys, and read back", "[commands]") {
  using Catch::Contains;
  const auto job = read_job_file("a", with_field_names).jobs.at(0).job;
  const auto text = troupe::cli::yaml_of(show_job(job, troupe::cli::key_style::standard));
  CHECK_THAT(text, Contains("max_attempts: 4") && Contains("timeout: 5m") &&
                       Contains("error_class: exit-3") && !Contains("demand") && !Contains("Ms:"));
  CHECK(show_job(read_job_file("b", text).jobs.at(0).job) == show_job(job));
}

TEST_CASE("job keys: ambiguous input is refused with its cause", "[commands]") {
  using Catch::Contains;
  CHECK_THAT(job_errors("tasks: [ { timeout: 30 } ]"), Contains("\"30\" has no unit"));
  CHECK_THAT(job_errors("zone: UTC\ntimezone: UTC"),
             Contains("job:2:1") && Contains("the same field as"));
  CHECK_THAT(job_errors("tasks: [ { pool: a, demand: { pool: b } } ]"),
             Contains("the same field as"));
  CHECK_THAT(job_errors("tasks: [ { depends-on: a } ]"), Contains("did you mean \"depends_on\""));
  CHECK_THAT(job_errors("history_days: x"), !Contains("\"x\" \"x\""));
}

TEST_CASE("job keys: check tells job files from deployments, also broken ones", "[commands]") {
  CHECK(looks_like_job_file("name: a\ntasks: []"));
  CHECK(looks_like_job_file(R"({"name": "a"})"));
  CHECK(looks_like_job_file("tasks:\n  - 'open"));
  CHECK_FALSE(looks_like_job_file("troupe: 1\ntasks: { type: recipe.scheduler }"));
  CHECK_FALSE(looks_like_job_file("components:\n  tasks: 'open"));
  CHECK_FALSE(looks_like_job_file(""));
}
