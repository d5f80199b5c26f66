/// Definitions of jobs in files, there and back.
#include <catch2/catch.hpp>

#include "client/commands/codec/job_file.hpp"

using troupe::cli::read_job_file;
using troupe::cli::show_job;
using troupe::cli::yaml_of;

namespace {

constexpr const char* everything = R"(
name: nightly
schedule: "@every 90s"
repeatDst: true
misfire: fire_all
mostMissed: 3
overlap: queue
followRule: none_failed
follows: [ a, b ]
tasks:
  - name: fetch
    payload: "first line\nsecond"
    priority: -1
    demand: { needs: { cpu: 2, memory: 8 }, labels: [ eu ], costs: { near: 0 } }
    errors: [ { errorClass: fatal, retry: false } ]
  - { name: pack, upstream: [ fetch ], rule: 1, near: fetch }
)";

std::string errors_of(const std::string& text) { return read_job_file("job", text).errors; }

}  // namespace

TEST_CASE("job file: what is shown is what was written", "[cli]") {
  const auto made = read_job_file("job", everything);
  REQUIRE(made.errors.empty());
  const auto shown = show_job(made.jobs.at(0).job);
  REQUIRE(shown["tasks"][0]["payload"] == "first line\nsecond");
  REQUIRE(shown["tasks"][0]["demand"].dump() ==
          R"({"needs":{"cpu":2,"memory":8},"labels":["eu"],"costs":{"near":0}})");
  REQUIRE(shown["tasks"][1]["rule"] == "all_done");
  REQUIRE(shown["misfire"] == "fire_all");
  REQUIRE_FALSE(shown.contains("mostActive"));  // a default
  REQUIRE(show_job(read_job_file("again", yaml_of(shown)).jobs.at(0).job) == shown);
  REQUIRE(show_job(read_job_file("again", shown.dump()).jobs.at(0).job) == shown);
}

TEST_CASE("job file: a count may have a fraction of zero", "[cli]") {
  const auto made = read_job_file("job", "{ name: j, max_active: 50.0, tasks: [ { name: a } ] }");
  REQUIRE(made.errors.empty());
  CHECK(show_job(made.jobs.at(0).job)["mostActive"] == 50);
  CHECK_THAT(errors_of("{ name: j, max_active: 50.5 }"), Catch::Contains("not a whole number"));
}

TEST_CASE("job file: what does not fit is said with its place", "[cli]") {
  using Catch::Contains;
  REQUIRE_THAT(errors_of("name: [ a ]\n"), Contains("expected a single value, found a list"));
  REQUIRE_THAT(errors_of("tasks: { a: b }\n"), Contains("expected a list, found a mapping"));
  REQUIRE_THAT(errors_of("nmae: a\n"), Contains("job:1:1") && Contains("did you mean \"name\"?"));
  REQUIRE_THAT(errors_of("misfire: 3\n"), Contains("fire_once, fire_all or skip"));
  REQUIRE_THAT(errors_of("daysKept: 4294967296\n"), Contains("between 0 and 4294967295"));
  REQUIRE_THAT(errors_of("spreadMs: soon\n"), Contains("\"soon\" is not a duration"));
  REQUIRE_THAT(errors_of("repeatDst: maybe\n"), Contains("\"maybe\""));
  REQUIRE_THAT(errors_of("tasks: [ { demand: { needs: { cpu: much } } } ]\n"), Contains("much"));
  REQUIRE_FALSE(errors_of("").empty());
  REQUIRE_FALSE(errors_of("- a\n").empty());
  REQUIRE_FALSE(errors_of("a: 'b\n").empty());
}

TEST_CASE("job file: the text of `tasks show` masks a webhook's URL", "[cli]") {
  using Catch::Contains;
  const auto shown_with = [](const std::string& action) {
    const auto file = read_job_file("job", "name: a\ntasks: [ { name: t } ]\n" + action);
    REQUIRE(file.errors.empty());
    return show_job(file.jobs.at(0).job, troupe::cli::key_style::standard);
  };
  const auto text = troupe::cli::masked_yaml_of(
      shown_with("on_failure: { webhook: 'https://u:SECRET@chat.example/T0/SECRET?k=SECRET' }"));
  CHECK_THAT(text, Contains("https://chat.example/***") && Contains("--json"));
  CHECK_THAT(text, !Contains("SECRET"));
  CHECK(errors_of(text).empty());
  for (const char* action :
       {"", "on_failure: { queue: failed }", "on_failure: { webhook: 'https://chat.example/' }"})
    CHECK(troupe::cli::masked_yaml_of(shown_with(action)) == yaml_of(shown_with(action)));
}

TEST_CASE("job file: nodes that hold something else are not read", "[cli]") {
  REQUIRE(show_job("").is_null());
  REQUIRE(show_job("text").is_null());
  REQUIRE(show_job(std::string(64, '\xff')).is_null());
  auto cut = read_job_file("job", everything).jobs.at(0).job;
  cut.resize(cut.size() / 16 * 8);
  REQUIRE(show_job(cut).is_null());
}
