/// `tasks explain`: the scheduler's text as readable lines and as JSON fields.
#include <catch2/catch.hpp>

#include <fstream>
#include <iterator>

#include <troupe/base/prng.hpp>

#include "client/commands/explanation.hpp"
#include "client/commands/run_reports.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size);

namespace {

using troupe::cli::explanation_fields;
using troupe::cli::parse_explanation;
using troupe::cli::readable_text;

std::string corpus_text(const std::string& name) {
  std::ifstream file{"test/fuzz/corpus/explanation/" + name};
  REQUIRE(file);
  return {std::istreambuf_iterator<char>{file}, {}};
}

}  // namespace

TEST_CASE("explanation: times become readable, and quoted text stays as it is", "[commands]") {
  const auto text = readable_text(parse_explanation(corpus_text("run")));
  CHECK_THAT(text, Catch::StartsWith("run k-1 FAILED due=2026-12-26T15:00:00Z begun="));
  CHECK_THAT(text, Catch::Contains("started=- ended=2026-12-26T15:01:00Z attempt_failed "
                                   "error=\"exit code 3: due=5 a b\" chosen=\"w1 0\"\n"));
}

TEST_CASE("explanation: a run has fields for its tasks and attempts", "[commands]") {
  const auto fields = explanation_fields(parse_explanation(corpus_text("run")));
  CHECK(fields["run"]["state"] == "failed");
  CHECK(fields["run"]["overdue"] == true);
  CHECK(fields["run"]["due_ms"] == 1798297200000);
  CHECK(fields["truncated"] == true);
  CHECK(fields["tasks"][1]["attempts"].empty());
  const auto& attempt = fields["tasks"][0]["attempts"][0];
  CHECK(attempt["error"] == "exit code 3: due=5 a b");
  CHECK(attempt["reason"] == "attempt_failed");
  CHECK(attempt["started"].is_null());
}

TEST_CASE("explanation: a job has fields for its fire times without a run", "[commands]") {
  const auto fields = explanation_fields(parse_explanation(corpus_text("job")));
  CHECK(fields["job"]["paused"] == true);
  CHECK(fields["job"]["last"] == "2026-12-26T02:00:00Z");
  CHECK(fields["job"]["next"].is_null());
  CHECK(fields["no_runs"][0]["last"] == "20261225T020000Z");
  CHECK(fields["no_runs"][0]["reason"] == "another run was active (overlap: forbid)");
  CHECK(fields["no_runs"][1]["last"] == "20261223T020000Z");
}

TEST_CASE("explanation: the report for a terminal starts with the failure", "[commands]") {
  const auto report = [](const std::string& text) {
    return troupe::cli::explanation_report("etl", explanation_fields(parse_explanation(text)));
  };
  const auto run =
      report("task clean SUCCEEDED completed ready=1 attempts=0\n" + corpus_text("run"));
  CHECK_THAT(run, Catch::StartsWith("run k-1 of etl: failed, overdue\n"));
  CHECK_THAT(run, Catch::Contains("task fetch failed: attempts exhausted\n"
                                  "  attempt 1    exit code 3: due=5 a b\n"
                                  "  output       troupe tasks logs etl k-1 fetch\n"));
  CHECK_THAT(report("job etl last=20261226T020000_123Z"), Catch::Contains("2026-12-26T02:00:00Z"));
  CHECK(run.find("\nfetch  dead") < run.find("\nclean  succeeded"));
  CHECK_THAT(report(corpus_text("job") + "no run k-7: \x1b was active\n"),
             Catch::StartsWith("job etl: paused\n") &&
                 Catch::EndsWith("no run k-7: \\x1b was active\n"));
  CHECK_THAT(report(corpus_text("job")), Catch::Contains("a backfill has started since"));
  CHECK_THAT(report("job etl last=-"), !Catch::Contains("a backfill"));
}

TEST_CASE("explanation: mutated texts keep the fuzz target's properties", "[commands]") {
  const std::string samples[] = {corpus_text("run"), corpus_text("job")};
  constexpr std::string_view special = "\"= \n:\x1b\xff-09";
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    troupe::prng random{seed};
    auto text = samples[seed % 2];
    for (auto edits = random.below(12); edits > 0 && !text.empty(); --edits)
      text.replace(random.below(text.size()), random.below(20), random.below(3),
                   special[random.below(special.size())]);
    INFO("seed " << seed);
    CHECK(LLVMFuzzerTestOneInput(reinterpret_cast<const std::uint8_t*>(text.data()), text.size()) ==
          0);
  }
}
