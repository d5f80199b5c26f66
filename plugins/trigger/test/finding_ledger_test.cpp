#include <catch2/catch.hpp>

#include <algorithm>

#include "core/finding_ledger.hpp"

namespace {

/// Only `stored` survives a leader.
struct ledger_rig {
  std::int64_t now_ms = 0;
  triggers::finding_sightings seen{0};
  std::string stored;
  std::string sent;  ///< A letter for each message: began, changed or ended.
  std::string chat;

  void run(int seconds, const std::vector<triggers::seen_finding>& present = {}) {
    auto ledger = triggers::finding_ledger::decode(stored);
    for (; seconds > 0; seconds -= 10) {
      seen.observe(now_ms += 10'000, present);
      for (const auto& message : ledger.advance(seen)) {
        sent += std::string_view{"bce"}.at(static_cast<std::size_t>(message.what));
        chat += message.finding.text + ";";
      }
      stored = ledger.encode();
    }
  }
  void change_leader() { seen = triggers::finding_sightings{now_ms}; }
};

const triggers::seen_finding disk_finding{"disk:2", "disk", "warning", "full"};

triggers::seen_finding failing_jobs(std::string_view letters, std::size_t unnamed = 0) {
  triggers::seen_finding found{"jobs", "jobs", "info", "some"};
  for (const char letter : letters)
    found.objects[std::string{'/', letter}] = letter;
  found.more_objects = unnamed;
  return found;
}

}  // namespace

TEST_CASE("a finding is sent after a minute, and once more at its end, across leaders") {
  ledger_rig rig;
  rig.run(50, {disk_finding});
  rig.run(100);
  rig.run(60, {disk_finding});
  CHECK(rig.sent.empty());
  rig.run(10, {disk_finding});
  CHECK(rig.stored == R"([{"key":"disk:2","more":0,"name":"disk","objects":[{"open":true,)"
                      R"("path":"","returns":0,"sent_ms":220000,"text":"full"}],)"
                      R"("severity":"warning","subjects":["warning"],"updated_ms":0}])");
  // The formats of releases 0.6.0 and 0.5.0 must stay readable.
  const int release = GENERATE(9, 6, 5);
  if (release == 6)
    rig.stored = R"([{"key":"disk:2","more":0,"name":"disk","objects":[{"open":true,)"
                 R"("path":"","returns":0,"sent_ms":220000,"text":"full"}],"open":true,)"
                 R"("returns":0,"sent_ms":220000,"severity":"warning",)"
                 R"("subjects":["warning"],"text":"full","updated_ms":0}])";
  if (release == 5)
    rig.stored = R"([{"key":"disk:2","name":"disk","open":true,"returns":0,"sent_ms":220000,)"
                 R"("severity":"warning","subjects":["warning"],"text":"full"}])";
  rig.change_leader();
  rig.run(30);
  rig.run(600, {disk_finding});
  CHECK(rig.sent == "b");
  rig.change_leader();
  rig.run(60);
  CHECK(rig.sent == "be");
}

TEST_CASE("a flapping finding causes few messages, and never looks resolved while it lasts") {
  const int seconds = GENERATE(20, 80, 300, 1000, 3700);
  const bool changes_leader = GENERATE(false, true);
  constexpr int hours = 6;
  ledger_rig rig;
  while (rig.now_ms < hours * 3'600'000) {
    rig.run(std::min(seconds, 80), {disk_finding});
    if (seconds > 60) REQUIRE(rig.sent.ends_with('b'));
    if (changes_leader && seconds > 60) rig.change_leader();
    rig.run(seconds);
  }
  rig.run(3600);
  CHECK(rig.sent.ends_with("be"));
  CHECK(rig.sent.size() <= 8 + 2 * hours);
}

TEST_CASE("objects begin and end on their own, within one finding") {
  ledger_rig rig;
  for (const auto* const letters : {"ab", "a", "ab", "abc"}) {
    rig.run(100, {failing_jobs(letters)});
    rig.change_leader();
  }
  rig.run(300);
  CHECK(rig.chat == "Problem: a b;Resolved: b;Problem: b;Problem: c;Resolved: a c;Resolved: b;");
  CHECK(rig.sent == "bcccce");
}

TEST_CASE("an object that loses or gets its place in the list is not resolved") {
  ledger_rig rig;
  auto truncated = failing_jobs("a", 1);
  truncated.is_truncated = true;
  rig.run(100, {failing_jobs("z")});
  rig.run(600, {truncated});
  rig.run(600, {failing_jobs("az")});
  CHECK(rig.chat == "Problem: z;Problem: a some;");
}

TEST_CASE("a finding that was sent without names is not resolved when it gets them") {
  ledger_rig rig;
  rig.run(100, {failing_jobs("")});
  rig.change_leader();
  rig.run(30);
  rig.run(200, {failing_jobs("a")});
  rig.run(100);
  CHECK(rig.chat == "Problem: some;Problem: a;Resolved: a;");
}

TEST_CASE("a new number of unnamed objects is sent, at most every 15 minutes") {
  ledger_rig rig;
  for (std::size_t unnamed = 1; unnamed < 5; ++unnamed)
    rig.run(100, {failing_jobs("", unnamed)});
  CHECK(rig.sent == "bc");
  rig.run(2000, {failing_jobs("", 4)});
  CHECK(rig.sent == "bcc");
}

TEST_CASE("the ledger counts the objects for which it has no room") {
  ledger_rig rig;
  auto found = failing_jobs("");
  for (int number = 0; number < 2000; ++number)
    found.objects["/" + std::to_string(number)] = std::string(800, 'x');
  rig.run(150, {found});
  CHECK(rig.stored.size() < 250'000);
  rig.run(70);
  CHECK(rig.sent == "be");
}

TEST_CASE("new trouble of an object is announced, but a new count is not") {
  ledger_rig rig;
  auto found = failing_jobs("a");
  for (const auto* const text : {"old has 1 item", "old has 20 items", "new and old have 20"}) {
    found.objects["/a"] = text;
    rig.run(1'000, {found});
  }
  CHECK(rig.chat == "Problem: old has 1 item;Update: new and old have 20;");
}

TEST_CASE("an object that may only have lost its name is not plainly resolved") {
  ledger_rig rig;
  rig.run(100, {failing_jobs("a")});
  rig.run(200, {failing_jobs("", 1)});
  CHECK_THAT(rig.chat, Catch::Contains("Resolved, or hidden by an ACL: a;"));
}
