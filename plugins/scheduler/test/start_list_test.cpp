/// Lists of starts: the work of one call, the turns of its callers, and its retries.

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"
#include "decisions/sources/start_list.hpp"
#include "leader/list_turns.hpp"
#include "world.hpp"

namespace scheduler_tests {
namespace {

/// Returns requests for the keys PREFIX0, PREFIX1 and so on, as one call makes them.
std::vector<run_request> list_of(const std::string& prefix, std::size_t count,
                                 const std::string& parameters = std::string(100, 'p')) {
  std::vector<run_request> requests;
  for (std::size_t i = 0; i < count; ++i) {
    const run_inputs inputs{.key = prefix + std::to_string(i),
                            .parameters = parameters,
                            .start_id = start_id_in_list(std::hash<std::string>{}(prefix), i)};
    requests.push_back({"j", inputs});
  }
  return requests;
}

struct list_desk : backlog_desk {
  using backlog_desk::backlog_desk;

  /// Returns the number of accepted runs. A call's time follows its accesses and its bytes.
  std::size_t start_list(std::span<const run_request> requests) {
    budget = {.accesses = 10'000, .bytes = 3 << 19};
    list_attempt attempt;
    pass(1);
    return decide([&](book& with) { return request_runs(with, requests, attempt); }).size();
  }
};

TEST_CASE("a list writes each record and each chunk of the index once", "[start_list]") {
  list_desk desk;
  REQUIRE(desk.start_list(list_of("first", 10)) == 10);
  REQUIRE(desk.start_list(list_of("r", 1'000)) == 400);
  std::map<std::string, int> writes;
  for (const auto& path : desk.tree.changed())
    ++writes[path];
  CHECK(writes.at("/tasks/eu/triggers/j") == 1);
  CHECK(writes.size() < 430);
  for (const auto& [path, count] : writes)
    CHECK(count <= (path.contains("/index/") ? 1 : 2));
}

TEST_CASE("a list of costly runs is cut short, and its repetition gets as far", "[start_list]") {
  list_desk desk{max_active_limit, 0};
  std::size_t expected = 0;
  SECTION("runs that start at once") { expected = 50; }
  SECTION("runs that wait for each other") {
    desk.definition.overlap.policy = overlap_policy::queue;
    expected = 50;
  }
  SECTION("runs of many tasks") {
    desk.definition.tasks.front().shards = GENERATE(50U, 900U);
    expected = desk.definition.tasks.front().shards == 50 ? 2 : 1;
  }
  SECTION("large parameters of the job") {
    desk.definition.parameters.assign(64 << 10, 'p');
    expected = 8;
  }
  desk.define();
  const auto requests = list_of("r", 1'000, "");
  CHECK(desk.start_list(requests) == expected);
  CHECK(desk.start_list(requests) >= expected);
}

TEST_CASE("a list of many tenants changes a bounded part of the index", "[start_list]") {
  list_desk desk;
  std::size_t fewest = max_runs_per_start;
  for (std::size_t round = 0; round < 12; ++round) {
    auto requests = list_of(std::to_string(round) + "-", 1'000);
    for (std::size_t i = 0; i < requests.size(); ++i)
      requests[i].inputs.tenant = "customer-" + std::to_string(i * 7'919 % 1'000 * 100 + round);
    for (std::span<const run_request> rest = requests; !rest.empty();) {
      const auto accepted = desk.start_list(rest);
      if (accepted < rest.size()) fewest = std::min(fewest, accepted);
      rest = rest.subspan(accepted);
    }
  }
  CHECK(desk.trigger().backlog.in_line == 12'000 - 1);
  CHECK(fewest < 300);
  CHECK(fewest > 30);
}

TEST_CASE("the runs of a list keep its order", "[start_list]") {
  list_desk desk{GENERATE(100U, 200U), GENERATE(0U, 100U)};
  desk.definition.overlap.policy = overlap_policy::queue;
  desk.define();
  const backlog_desk::run_keys keys{"z", "b", "y", "a", "x", "c"};
  std::vector<run_request> requests;
  for (const auto& key : keys)
    requests.push_back({"j", {key}});
  REQUIRE(desk.start_list(requests) == keys.size());
  for (const auto& key : keys) {
    CHECK(desk.execute(1) == backlog_desk::run_keys{key});
    desk.ring();
  }
}

struct turns_fixture {
  void add(const std::string& user, std::uint64_t number, std::size_t runs) {
    planned_call list{};
    list.call.number = number;
    list.plan.listed_runs = runs;
    turns.add(user, std::move(list));
  }
  /// Ends the lists in progress, and returns the numbers of the next ones.
  std::vector<std::uint64_t> next() {
    for (const auto& list : in_progress)
      turns.finish(list);
    in_progress = turns.take_ready();
    std::vector<std::uint64_t> numbers;
    for (const auto& list : in_progress)
      numbers.push_back(list.call.number);
    return numbers;
  }

  list_turns turns;
  std::vector<planned_call> in_progress;
};

TEST_CASE("users take turns with their lists, and small lists share a turn", "[start_list]") {
  using numbers = std::vector<std::uint64_t>;
  turns_fixture lists;
  for (std::uint64_t number = 1; number <= 4; ++number)
    lists.add("large", number, 1'000);
  CHECK(lists.next() == numbers{1});
  for (std::uint64_t number = 11; number <= 14; ++number)
    lists.add("small", number, 130);
  CHECK(lists.turns.take_ready().empty());
  CHECK(lists.next() == numbers{11, 12, 13});
  CHECK(lists.turns.remove(2));
  CHECK_FALSE(lists.turns.remove(11));
  CHECK(lists.next() == numbers{3});
  CHECK(lists.next() == numbers{14});
  CHECK(lists.next() == numbers{4});
  CHECK(lists.next().empty());
}

}  // namespace

namespace simulated {
namespace {

struct list_world : world {
  list_world() : world(1, 1, "", "max_retry_bytes: 256KiB") {
    auto definition = job("j", {sim_task("a")});
    definition.overlap.backlog = 100'000;
    define(definition);
  }

  troupe::role::recipe::answered send(const list_params& params) {
    const auto call = calls.start_list(leader(), params);
    REQUIRE(ensemble.run_until([&] { return host.ended(call); }));
    return *host.find(call);
  }
};

TEST_CASE("a single start and another user's list pass a user's many lists", "[start_list]") {
  list_world servers;
  const auto leader = servers.leader();
  const auto send_as = [&](const std::string& address, const std::string& prefix) {
    const std::vector<troupe::identity> who{{"ip", address}};
    return servers.calls.start_list(
        leader, {list_of(prefix, 300), {}, std::make_shared<const decltype(who)>(who)});
  };
  std::vector<std::uint64_t> flood;
  for (const char prefix : std::string{"abcdefgh"})
    flood.push_back(send_as("10.0.0.1", {prefix}));
  const auto other = send_as("10.0.0.2", "other");
  const auto single = servers.calls.start(leader, "j", "single");
  const auto ended = [&](std::uint64_t call) { return servers.host.ended(call); };
  REQUIRE(servers.ensemble.run_until([&] { return ended(single) && ended(other); }));
  CHECK(std::ranges::count_if(flood, ended) <= 2);
  REQUIRE(servers.ensemble.run_until([&] { return std::ranges::all_of(flood, ended); }));
  for (const auto call : flood)
    CHECK(scheduler_caller::started_of(servers.host.find(call)->results).size() == 300);
}

TEST_CASE("the runs answer a list's retry whose result was evicted", "[start_list]") {
  list_world servers;
  servers.start("j", "r2");
  list_params first{list_of("r", 20), {.http_id = 1}};
  first.requests[5] = first.requests[4];
  const auto answer = servers.send(first);
  const auto started = scheduler_caller::started_of(answer.results);
  REQUIRE(std::ranges::count(started, true) == 18);
  // A stored result makes the server refuse its id for another list.
  const list_params different{list_of("other", 1), first.origin};
  for (std::uint64_t id = 2; servers.send(different).error == error_code::key_reused; ++id) {
    REQUIRE(id < 5'000);
    servers.send({list_of("r", 1), {.http_id = id}});
  }
  CHECK(servers.send(different).about.result_gone);
  CHECK(servers.send(first).results == answer.results);
}

}  // namespace
}  // namespace simulated
}  // namespace scheduler_tests
