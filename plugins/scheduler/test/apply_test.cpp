/// The parts of `troupe tasks apply` and `backfill` that need no server.
#include <unistd.h>

#include <fstream>

#include <catch2/catch.hpp>
#include <kj/common.h>

#include <troupe/base/prng.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/apply_plan.hpp"
#include "client/commands/codec/job_file.hpp"
#include "client/commands/date_range.hpp"
#include "client/commands/job_set.hpp"
#include "codec/job_codec.hpp"
#include "fuzz/targets.hpp"
#include "zone_files.hpp"

namespace {

/// A job of the file NAME.yaml. `keys` start in line 3.
troupe::cli::sourced_job applied_job(const std::string& name, const std::string& keys = "",
                                     const std::string& set = "a/jobs") {
  troupe::cli::loaded_jobs loaded;
  troupe::cli::load_job_file(name + ".yaml", "name: " + name + "\ntasks: [ { name: t } ]\n" + keys,
                             loaded);
  INFO(loaded.errors);
  REQUIRE(loaded.jobs.size() == 1);
  loaded.jobs[0].job.job_set = set;
  return loaded.jobs[0];
}

/// Returns the errors, or else the changes: `+` creates, `~` updates and `-` deletes.
std::string applied_changes(const std::vector<troupe::cli::sourced_job>& files,
                            const std::vector<troupe::cli::sourced_job>& on_server = {},
                            bool prune = true) {
  std::map<std::string, scheduler::job_definition> stored;
  for (const auto& source : on_server)
    stored[source.job.name] = source.job;
  const auto plan = troupe::cli::plan_apply(files, stored, {"a/jobs"}, prune);
  std::string text;
  for (const auto& change : plan.changes) {
    text += "+~-"[static_cast<int>(change.action)] + change.job + " ";
    for (const auto& line : change.differences)
      text += "(" + line + ") ";
  }
  return plan.errors.empty() ? text : plan.errors;
}

std::string job_file_errors(const std::string& text) {
  troupe::cli::loaded_jobs loaded;
  troupe::cli::load_job_file("f", text, loaded);
  return loaded.errors;
}

}  // namespace

TEST_CASE("apply: a job is defined after the jobs that it refers to", "[apply]") {
  CHECK(applied_changes({applied_job("a", "follows: b"), applied_job("b", "on_failure: { job: c }"),
                         applied_job("c", "follows: elsewhere")}) == "+c +b +a ");
  CHECK_THAT(applied_changes({applied_job("a", "follows: b"), applied_job("b", "follows: a")}),
             Catch::Contains(".yaml:3: error: jobs would start each other"));
  CHECK_THAT(
      applied_changes({applied_job("a", "follows: b\non_failure: { job: b }"), applied_job("b")}),
      Catch::Contains("cycle"));
  const std::vector pair{applied_job("a", "on_failure: { job: b }"),
                         applied_job("b", "follows: a")};
  CHECK_THAT(applied_changes(pair), Catch::Contains("a.yaml:3: error: on_failure"));
  CHECK(applied_changes(pair, {applied_job("a"), pair[1]}) == "~a (+ on_failure.job: b) ");
}

TEST_CASE("apply: only real differences count", "[apply]") {
  const auto stored = applied_job("a", "schedule: 0 3 * * *\ntimezone: UTC\nenv: { A: 1, B: 2 }");
  CHECK(applied_changes({applied_job("a", "schedule: TZ=UTC 0 3 * * *\nenv: { B: 2, A: 1 }")},
                        {stored})
            .empty());
  CHECK(
      applied_changes({applied_job("a", "schedule: TZ=UTC 0 4 * * *\nenv: { A: 1 }")}, {stored}) ==
      "~a (- env.B: 2) (- schedule: 0 3 * * *) (+ schedule: 0 4 * * *) ");
}

TEST_CASE("apply: prune deletes only jobs of the set, followers first", "[apply]") {
  const std::vector stored{applied_job("kept"),
                           applied_job("a", "follows: b"),
                           applied_job("b", "", "a/jobs/old"),
                           applied_job("defined", "", ""),
                           applied_job("hidden", "", "a/jobs/.drafts"),
                           applied_job("similar", "", "a/jobs2"),
                           applied_job("theirs", "", "b/jobs")};
  CHECK(applied_changes({stored[0]}, stored) == "-a -b ");
  CHECK(applied_changes({stored[0]}, stored, false).empty());
  CHECK_THAT(applied_changes({stored[1]}, stored), Catch::Contains("a.yaml:3: error: follows"));
  CHECK_THAT(applied_changes({applied_job("theirs")}, stored), Catch::Contains("the set b/jobs"));
  CHECK(applied_changes({applied_job("defined")}, stored, false) ==
        "~defined (+ job_set: a/jobs) ");
}

TEST_CASE("apply: prune keeps a job that a job of another set refers to", "[apply]") {
  const auto kept = applied_job("kept"), old = applied_job("old");
  for (const auto* const keys : {"follows: old", "on_failure: { job: old }"}) {
    const std::vector stored{kept, old, applied_job("theirs", keys, "b/jobs")};
    CHECK_THAT(applied_changes({kept}, stored),
               Catch::Contains("delete the job old, but the job theirs"));
    CHECK(applied_changes({kept}, stored, false).empty());
  }
}

TEST_CASE("apply: an invalid job is named with its line", "[apply]") {
  using Catch::StartsWith;
  const std::string job = "# A job.\nname: a\ntasks:\n  - name: t\n";
  CHECK_THAT(job_file_errors(job + "schedule: 0 25 * * *"), StartsWith("f:5: error"));
  CHECK_THAT(job_file_errors(job + "timezone: Mars/Base"), StartsWith("f:5: error"));
  CHECK_THAT(job_file_errors(job + "    depends_on: u"), StartsWith("f:5: error"));
  CHECK_THAT(job_file_errors(job + "  - name: t"), StartsWith("f:5: error"));
  CHECK_THAT(job_file_errors(job + "env: { A: }"), StartsWith("f:5:"));
  CHECK_THAT(job_file_errors("@daily a"), Catch::Contains("crontab"));
  CHECK_THAT(troupe::cli::duplicate_job_errors({applied_job("a"), applied_job("a")}),
             Catch::Contains("also defined in a.yaml:1"));
}

TEST_CASE("apply: a job file has inputs, skipped dates and a failure action", "[apply]") {
  using namespace troupe::cli;
  const auto job = applied_job("a", "schedule: 0 3 * * *\nenv: { N: 010, B: true, E: '' }\n"
                                    "secrets: KEY\nparameters: r=eu\non_failure: { queue: q }\n"
                                    "skip_dates: [ 2027-03-26, 12-25 ]")
                       .job;
  CHECK(job.env == scheduler::variables{{"N", "010"}, {"B", "true"}, {"E", ""}});
  CHECK(job.secrets == std::vector<std::string>{"KEY"});
  CHECK(job.skip_dates == std::vector<std::string>{"2027-03-26", "12-25"});
  CHECK((job.parameters == "r=eu" && job.on_failure.queue == "q"));
  const auto shown = yaml_of(show_job(scheduler::encode(job).view(), key_style::standard));
  CHECK(scheduler::decode_job(read_job_file("again", shown).jobs.at(0).job) == job);
}

TEST_CASE("apply: a set has one name in all checkouts of a repository", "[apply]") {
  using troupe::cli::job_set_of_directory;
  const auto root = std::filesystem::temp_directory_path() / ("sets-" + std::to_string(::getpid()));
  KJ_DEFER(std::filesystem::remove_all(root));
  for (const auto* const path : {"one/.git", "one/jobs", "two/jobs", "plain/.git", "plain/jobs"})
    std::filesystem::create_directories(root / path);
  std::ofstream{root / "two/.git"} << "gitdir: ../one/.git\n";
  for (const auto* const url :
       {"git@git.example:team/app.git", "https://ci:token@git.example/team/app/",
        "ssh://git@git.example:2222/team/app.git", "https://git.example/team/app.git?token=x",
        "https://ci:a?b#c@git.example/team/app.git # a comment"}) {
    std::ofstream{root / "one/.git/config"} << "[remote \"fork\"]\n\turl = other\n"
                                            << "[remote \"origin\"]\n\turl = " << url << "\n";
    CHECK(job_set_of_directory(root / "one/jobs/") == "git.example/team/app/jobs");
    CHECK(job_set_of_directory(root / "two/jobs") == "git.example/team/app/jobs");
  }
  CHECK_THAT(job_set_of_directory(root / "plain/jobs"),
             Catch::EndsWith(":" + std::filesystem::canonical(root / "plain/jobs").string()));
}

TEST_CASE("backfill: a date is a whole day in the job's zone", "[apply]") {
  using namespace troupe::cli;
  const auto day = [](const std::string& date, const std::string& name) {
    const auto zone = *scheduler::read_zone(name);
    return utc_text(*range_start(date, zone)) + " " + utc_text(*range_end(date, zone) + 1);
  };
  CHECK(day("2026-10-25", "Europe/Berlin") == "2026-10-24T22:00:00Z 2026-10-25T23:00:00Z");
  // This day has no midnight.
  CHECK(day("2018-11-04", "America/Sao_Paulo") == "2018-11-04T03:00:00Z 2018-11-05T02:00:00Z");
  CHECK(range_end("2026-11-22T05:00:00Z", {}) == read_utc("2026-11-22T05:00:00Z"));
  CHECK_FALSE(is_date_word("2026-02-30"));
}

TEST_CASE("apply: a file has any number of jobs, each with its own line", "[apply]") {
  const std::string job = "{ name: a, overlap: FORBID, tasks: [ { name: t } ], schedule: '@daily', "
                          "misfire: FireAll }";
  const auto expected =
      applied_job("a", "overlap: forbid\nschedule: '@daily'\nmisfire: fire_all", "").job;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    troupe::prng random{seed};
    const auto pick = [&](const std::vector<std::string>& choices) {
      return choices[random.below(choices.size())];
    };
    auto text = pick({"", "\xEF\xBB\xBF", "# jobs\n", "%YAML 1.2\n"});
    std::vector<std::int64_t> lines;
    for (auto count = 1 + random.below(3); count > 0; --count) {
      text += pick({"---\n", "--- ", "--- # next\r\n", "---\n---\n- ", "---\njobs:\n  - "});
      lines.push_back(1 + std::ranges::count(text, '\n'));
      text += job + pick({"\n", "\r\n", "\n...\n", "\n---\n# the end\n"});
    }
    troupe::cli::loaded_jobs loaded;
    troupe::cli::load_job_file("f", text, loaded);
    INFO(text << loaded.errors);
    REQUIRE(loaded.jobs.size() == lines.size());
    for (std::size_t i = 0; i < lines.size(); ++i)
      CHECK((loaded.jobs[i].line == lines[i] && loaded.jobs[i].job == expected));
    scheduler_tests::fuzz_yaml_documents(text.substr(random.below(text.size())));
  }
  CHECK(job_file_errors(job + "\r---\r" + job).empty());
  CHECK_THAT(job_file_errors(job + "\n---\nnmae: b"), Catch::StartsWith("f:3:1"));
}
