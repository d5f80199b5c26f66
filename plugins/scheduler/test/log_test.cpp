/// Task logs: what a worker sends, what the scheduler stores, and what a reader receives.
#include <catch2/catch.hpp>

#include <filesystem>
#include <fstream>
#include <map>
#include <random>

#include "client/worker/core/log_outbox.hpp"
#include "decisions/calls/logs.hpp"
#include "decisions/nodes/log_store.hpp"
#include "desk.hpp"

namespace scheduler {
namespace {

/// The worker `w` has the tasks `a` and `b` of the run `k-1`.
struct logging_desk : scheduler_tests::desk {
  logging_desk() {
    common.max_log_bytes = 1 << 20;
    auto first = scheduler_tests::task("a");
    first.retry.backoff = 0;
    decide([&](book& with) {
      define_job(with, scheduler_tests::job("j", {first, scheduler_tests::task("b")}));
    });
    worker("w", 7);
    start();
  }
  void start() {
    decide([](book& with) { request_run(with, {"j", {"1"}}); });
    assign();
  }
  static task_name name(const std::string& task) { return {"j", "k-1", task}; }
  claim claim_of(const std::string& task) {
    const auto current = record(name(task));
    return {"w", current.attempt, current.fence};
  }
  void append(const std::string& task, std::uint64_t offset, const std::string& data) {
    append_as(claim_of(task), task, offset, data);
  }
  void append_as(const claim& sender, const std::string& task, std::uint64_t offset,
                 const std::string& data) {
    decide([&](book& with) {
      append_logs(with, std::string{sender.worker},
                  {{name(task), sender.attempt, sender.fence, offset, data}});
    });
    pass(1);
  }
  log_page read(const std::string& task, std::uint64_t offset = 0, std::uint32_t attempt = 0) {
    return decide([&](book& with) { return read_log(with, name(task), attempt, offset, {}); });
  }
  void succeed(const std::string& task) {
    const auto sender = claim_of(task);
    decide([&](book& with) { complete(with, name(task), sender, "", {}); });
  }
  std::size_t segments() {
    const auto count = node_names("/tasks/eu/.sdk/logs").size();
    CHECK(node_names("/tasks/eu/.sdk/logs-by-age").size() == count);
    return count;
  }
};

/// Each line of the sample has a path and, after a space, the data.
std::map<std::string, std::string> frozen_log_znodes() {
  std::ifstream file{std::filesystem::path{__FILE__}.parent_path() / "frozen" / "logs-1.txt"};
  std::map<std::string, std::string> znodes;
  for (std::string line; std::getline(file, line);) {
    const auto space = line.find(' ');
    znodes[line.substr(0, space)] = space == std::string::npos ? "" : line.substr(space + 1);
  }
  return znodes;
}

assignment_text logged_assignment() {
  assignment_text text;
  text.task = logging_desk::name("a");
  text.attempt = 1;
  text.fence = 1;
  return text;
}

}  // namespace

TEST_CASE("logs: the stored format", "[logs]") {
  logging_desk desk;
  const auto frozen = frozen_log_znodes();
  REQUIRE(frozen.size() == 4);
  SECTION("is written") {
    desk.append("a", 5, "hello");
    desk.append("a", 20, "after a gap");
    CHECK(desk.segments() == 2);
    for (const auto& [path, data] : frozen)
      CHECK(desk.node_data(path) == data);
  }
  SECTION("is read") {
    for (const auto& [path, data] : frozen)
      desk.put_node(path, data);
    CHECK(desk.read("a").offset == 5);
    CHECK(desk.read("a").text == "hello");
    CHECK(desk.read("a", 10).text == "after a gap");
  }
}

TEST_CASE("logs: repeated, overlapping and missing chunks leave the right bytes", "[logs]") {
  const auto seed = GENERATE(range(1U, 9U));
  CAPTURE(seed);
  std::mt19937 random{seed};
  logging_desk desk;
  std::string printed;
  for (int step = 0; step < 40; ++step) {
    // The chunk repeats old bytes, and is sometimes lost.
    const auto from = printed.size() - std::min<std::size_t>(printed.size(), random() % 50);
    for (auto count = 1 + random() % (step % 10 == 9 ? 90'000 : 3'000); count > 0; --count)
      printed += static_cast<char>('a' + random() % 26);
    if (random() % 8 == 0) continue;
    desk.append("a", from, printed.substr(from));
    std::uint64_t end = 0;
    for (auto page = desk.read("a"); !page.text.empty(); page = desk.read("a", end)) {
      REQUIRE(page.offset >= end);
      REQUIRE(printed.compare(page.offset, page.text.size(), page.text) == 0);
      end = page.next_offset();
    }
    REQUIRE(end == printed.size());
    REQUIRE(desk.segments() <= max_log_tail_bytes / log_segment_bytes);
  }
}

TEST_CASE("logs: each attempt has its own, and only its worker writes it", "[logs]") {
  logging_desk desk;
  const auto first = desk.claim_of("a");
  desk.append_as({"other", first.attempt, first.fence}, "a", 0, "forged");
  desk.append_as({"w", first.attempt, first.fence + 1}, "a", 0, "forged");
  CHECK(desk.segments() == 0);
  desk.append("a", 0, "one");
  CHECK_FALSE(desk.read("a").complete);
  desk.decide([&](book& with) { fail(with, desk.name("a"), first, "", "no luck", false); });
  desk.append_as(first, "a", 3, ", late");
  desk.pass(60'000);
  desk.tick();
  desk.assign();
  desk.append("a", 0, "two");
  CHECK(desk.read("a").text == "two");
  CHECK(desk.read("a").attempt == 2);
  CHECK(desk.read("a", 0, 1).text == "one, late");
  CHECK(desk.read("a", 0, 1).complete);
  CHECK_THROWS_WITH(desk.read("a", 0, 3), Catch::Contains("choose one from 1 to 2"));
  CHECK_THROWS_WITH(desk.read("missing"), Catch::Contains("there is no task missing"));
}

TEST_CASE("logs: a page has whole characters", "[logs]") {
  logging_desk desk;
  desk.append("a", 0, "5 \xe2\x82");
  CHECK(desk.read("a").text == "5 ");
  desk.append("a", 4, "\xac");
  CHECK(desk.read("a", 2).text == "\xe2\x82\xac");
  desk.append("b", 1, "\x82\xac!");
  CHECK(desk.read("b").text == "!");
  CHECK(desk.read("b").offset == 3);
}

TEST_CASE("logs: the oldest output goes first", "[logs]") {
  logging_desk desk;
  desk.common.max_log_bytes = 2 * log_segment_bytes;
  desk.append("b", 0, "old");
  desk.append("a", 0, std::string(log_segment_bytes, 'x'));
  CHECK(desk.read("b").text == "old");
  desk.append("a", log_segment_bytes, "y");
  CHECK(desk.read("b").text.empty());
  CHECK(desk.read("a").text.size() == log_segment_bytes + 1);
  desk.common.max_log_bytes = 0;
  desk.append("b", 3, "new");
  CHECK(desk.segments() == 0);
}

TEST_CASE("logs: they outlast the run's records, but not its deletion", "[logs]") {
  logging_desk desk;
  desk.append("a", 0, "first run");
  desk.succeed("a");
  desk.succeed("b");
  desk.pass(1);
  desk.decide([](book& with) { compact(with, "j", with.now(), 4'000); });
  REQUIRE_FALSE(desk.has_node("/tasks/eu/runs/j/k-1"));
  CHECK(desk.read("a").text == "first run");
  CHECK(desk.read("a").complete);

  SECTION("a key that is used again starts with empty logs") {
    desk.start();
    CHECK(desk.read("a").attempt == 1);
    CHECK(desk.read("a").text.empty());
    desk.append("a", 0, "second run");
    desk.decide([](book& with) { delete_run(with, "j", "k-1"); });
  }
  SECTION("the run is deleted from the history") {
    desk.decide([](book& with) { delete_run(with, "j", "k-1"); });
  }
  SECTION("the job is deleted") {
    desk.decide([](book& with) { delete_job(with, "j"); });
    CHECK_FALSE(desk.decide([](book& with) { return delete_some(with, "j", 500); }));
  }
  CHECK(desk.segments() == 0);
}

TEST_CASE("logs: a worker sends once a second, and at the end of an attempt", "[logs]") {
  worker::log_outbox outbox;
  outbox.started(1, logged_assignment());
  outbox.printed(1, "a", 0);
  outbox.printed(1, "b", 900);
  CHECK(outbox.take(999).empty());
  const auto first = outbox.take(1'000);
  REQUIRE(first.size() == 1);
  CHECK(first[0].chunk.data == "ab");
  CHECK(outbox.take(1'001).size() == 1);  // The call may have been lost.
  outbox.printed(1, "c", 1'002);
  outbox.sent(first);
  CHECK(outbox.take(2'001).empty());

  outbox.ended(1);
  CHECK(outbox.delays_report(1));
  const auto last = outbox.take(2'001);
  REQUIRE(last.size() == 1);
  CHECK(last[0].chunk.offset == 2);
  CHECK(last[0].chunk.data == "c");
  outbox.sent(last);
  CHECK_FALSE(outbox.delays_report(1));
}

TEST_CASE("logs: a flood costs a worker a tail for each attempt, and starves none", "[logs]") {
  constexpr worker::attempt_id attempts = 10;
  const std::string flood(3 * max_log_tail_bytes, 'x');
  worker::log_outbox outbox;
  for (worker::attempt_id id = 0; id < attempts; ++id)
    outbox.started(id, logged_assignment());
  std::set<worker::attempt_id> served;
  for (instant now = 0; now <= 3'000; now += 1'000) {
    for (worker::attempt_id id = 0; id < attempts; ++id)
      outbox.printed(id, flood, now);
    const auto batch = outbox.take(now);
    CHECK(batch.size() * max_log_tail_bytes <= max_log_call_bytes);
    for (const auto& [id, chunk] : batch) {
      CHECK(chunk.data.size() == max_log_tail_bytes);
      CHECK(served.insert(id).second);
    }
    outbox.sent(batch);
  }
  CHECK(served.size() == attempts);
}

}  // namespace scheduler
