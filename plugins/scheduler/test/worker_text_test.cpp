/// Worker records and reports, as programs in any language write them.
#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "core/znodes/text.hpp"
#include "fuzz/targets.hpp"

using namespace scheduler;

TEST_CASE("worker text: case, spacing and line ends do not change a record", "[text]") {
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    troupe::prng random{seed};
    const auto pick = [&](std::initializer_list<const char*> choices) -> std::string {
      return choices.begin()[random.below(choices.size())];
    };
    auto text = pick({"", "\xEF\xBB\xBF", "\n"});
    const auto add = [&](const std::string& key, const std::string& value) {
      text += pick({"", " ", "\t"}) + key;
      text += pick({":", ": ", " : ", ":\t"}) + value;
      text += pick({"\n", "\r\n", "\r", "\n\n", " \t\n"});
    };
    add(pick({"slots", "Slots", "SLOTS"}), "4");
    add("Labels", pick({"gpu,EU", "gpu, EU", "gpu ,\tEU,"}));
    add(pick({"resource-Big_cpu", "Resource_Big_cpu"}), "8");
    add(pick({"jobs", "Jobs"}), pick({"a,b-*", "a, b-*"}));
    add("draining", pick({"True", "YES", "on", "1"}));
    add(pick({"hung-slots", "Hung_Slots"}), pick({"2", "1", "many"}));
    add("hung", pick({"a.k-1.t,a.k-2.t~0", "a.k-1.t, <b>, a.k-2.t~0"}));
    INFO("seed " << seed << ": " << text);
    const auto record = read_worker(text);
    REQUIRE(record);
    worker_record expected{4, 0, {{"Big_cpu", 8}}, {"gpu", "EU"}, true, {"a", "b-*"}};
    expected.hung_slots = 2;
    expected.hung = {"a.k-1.t", "a.k-2.t~0"};
    REQUIRE(*record == expected);
    REQUIRE(unknown_worker_keys(text).empty());
    for (auto edits = random.below(6); edits > 0; --edits)
      text.replace(random.below(text.size()), random.below(3), pick({":", "\n", "-", "9", "\xff"}));
    scheduler_tests::fuzz_worker_text(text);
    scheduler_tests::fuzz_worker_text("state: failed\n" + text);
  }
}

TEST_CASE("worker text: a report is understood or refused", "[text]") {
  const auto report = read_report("State: FAILED\nError_Class: disk\nRetry: False\n\n\n body");
  REQUIRE(report);
  CHECK(report->state == report_text::what::failed);
  CHECK(report->error_class == "disk");
  CHECK_FALSE(report->retry);
  CHECK(report->body == "\n body");
  CHECK_FALSE(read_report("state: failed\nretry: never\n"));
}
