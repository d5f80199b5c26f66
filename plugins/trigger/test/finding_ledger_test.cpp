#include <catch2/catch.hpp>

#include <algorithm>

#include "core/finding_ledger.hpp"

namespace {

/// Only `stored` survives a leader.
struct ledger_rig {
  std::int64_t now_ms = 0;
  triggers::finding_sightings seen{0};
  std::string stored;
  std::string sent;  ///< A letter for each message: began, grew or ended.

  void run(int seconds, const std::vector<triggers::seen_finding>& present = {}) {
    auto ledger = triggers::finding_ledger::decode(stored);
    for (; seconds > 0; seconds -= 10) {
      seen.observe(now_ms += 10'000, present);
      for (const auto& message : ledger.advance(seen)) {
        sent += std::string_view{"bge"}.at(static_cast<std::size_t>(message.what));
        stored = ledger.encode();
      }
    }
  }
  void change_leader() { seen = triggers::finding_sightings{now_ms}; }
};

const triggers::seen_finding disk_finding{"disk:2", "disk", "warning", "full", "", {"warning"}};

}  // namespace

TEST_CASE("a finding is sent after a minute, and once more at its end, across leaders") {
  ledger_rig rig;
  rig.run(50, {disk_finding});
  rig.run(100);
  rig.run(60, {disk_finding});
  CHECK(rig.sent.empty());
  rig.run(10, {disk_finding});
  // The format of release 0.5.0, which must stay readable.
  CHECK(rig.stored == R"([{"key":"disk:2","name":"disk","open":true,"returns":0,"sent_ms":220000,)"
                      R"("severity":"warning","subjects":["warning"],"text":"full"}])");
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

TEST_CASE("a further object of a finding is sent once, after a pause") {
  ledger_rig rig;
  auto wider = disk_finding;
  wider.subjects.insert("other");
  rig.run(100, {disk_finding});
  rig.run(600, {wider});
  CHECK(rig.sent == "b");
  for (int i = 0; i < 3; ++i) {
    rig.run(1000, {wider});
    rig.run(1000, {disk_finding});
  }
  CHECK(rig.sent == "bg");
}
