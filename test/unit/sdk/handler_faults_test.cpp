// Scopes, notices, the board and the watchdog's arithmetic. test/recipes has the real faults.
#include <csignal>
#include <fstream>
#include <iterator>

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/testing/sim_disk.hpp>

#include "runtime/base/observe/raw_log.hpp"
#include "runtime/sdk/faults/notice_files.hpp"
#include "runtime/sdk/faults/watchdog_thread.hpp"
#include "test/support/child_process.hpp"

namespace troupe::sdk::faults {
namespace {

using namespace std::chrono_literals;

fault_notice sample_notice(std::uint64_t id = 0x0123456789abcdef) {
  return {id,       server_id{1}, fault_outcome::hung, {1798500000000}, "orders",
          "1.2.0",  "/orders",    handler_kind::timer, "expire",        "t-1",
          {{7}, 9}, "watchdog"};
}

handler_owner owner_of(const std::string& mount) {
  handler_owner owner;
  owner.plugin = "orders";
  owner.mount = mount;
  owner.watchdog = watchdog_thread::shared();
  return owner;
}

fault_notice running() { return describe_running_handler(fault_outcome::crashed).value(); }

void sample(stall_meter& meter, std::initializer_list<std::uint64_t> serials,
            nanoseconds busy = 100ms) {
  meter.observe({serials.begin(), serials.size()}, 100ms, busy);
}

}  // namespace

TEST_CASE("handler scopes: the innermost one names the handler", "[handler_faults]") {
  const handler_scope orphan{handler_kind::hook, "without an owner"};
  CHECK_FALSE(describe_running_handler(fault_outcome::crashed));
  const auto sender = owner_of("/sender");
  const auto receiver = owner_of("/receiver");
  const handler_scope decision{sender, handler_kind::decision, "fire", {{7}, 9}};
  {
    const handler_scope timer{handler_kind::timer, "expire", "t-1"};
    CHECK(running() == fault_notice{.plugin = "orders",
                                    .mount = "/sender",
                                    .kind = handler_kind::timer,
                                    .name = "expire",
                                    .timer = "t-1",
                                    .call = {{7}, 9}});
    const handler_scope receive{receiver, handler_kind::hook, "receive"};
    CHECK(running().mount == "/receiver");
    CHECK(running().call == call_identity{{7}, 9});
    const handler_scope other_call{call_identity{{8}, 1}};
    CHECK(running().name == "receive");
    CHECK(running().call == call_identity{{8}, 1});
  }
  CHECK(running().name == "fire");
}

TEST_CASE("fault notices: the frozen sample is read and written alike", "[handler_faults]") {
  std::ifstream file{std::string{"test/frozen/peer/"} +
                     notice_file_name(sample_notice().id).data()};
  const std::string bytes{std::istreambuf_iterator<char>{file}, {}};
  CHECK(decode_fault_notice(bytes) == sample_notice());
  CHECK(encode(sample_notice()) == bytes);
}

TEST_CASE("fault notices: long texts are cut, and corrupt bytes do no harm", "[handler_faults]") {
  auto large = sample_notice();
  for (auto* text :
       {&large.plugin, &large.version, &large.mount, &large.name, &large.timer, &large.cause})
    text->assign(5000, 'x');
  CHECK(decode_fault_notice(encode(large)).value().cause.size() == max_text_bytes);

  const auto whole = encode(sample_notice());
  for (std::size_t size = 0; size < whole.size(); ++size)
    CHECK_FALSE(decode_fault_notice(whole.substr(0, size)));
  prng random{1};
  for (int round = 0; round < 2000; ++round) {
    auto bytes = whole;
    bytes[random.below(bytes.size())] = static_cast<char>(random());
    const auto notice = decode_fault_notice(bytes);
    if (!notice) continue;
    REQUIRE((notice->outcome <= fault_outcome::slow && notice->kind <= handler_kind::message));
    REQUIRE(decode_fault_notice(encode(*notice)) == notice);
  }
}

TEST_CASE("fault board: a stored notice is pending until it is acknowledged", "[handler_faults]") {
  testing::sim_disk disk{1};
  REQUIRE_FALSE(store_notice(disk, sample_notice()));
  disk.crash();
  disk.put(notice_file_name(2).data(), "torn");
  disk.put("hung_calls", "orders at /orders (session 0x7, request 9)\n");
  fault_board board{server_id{1}, disk};
  CHECK(board.pending() == std::vector{sample_notice()});
  CHECK_FALSE(board.add(sample_notice()));

  board.acknowledge(sample_notice().id);
  CHECK_FALSE(board.add(sample_notice()));
  CHECK(board.pending().empty());
  CHECK(*disk.list("") == std::vector<std::string>{"hung_calls"});
}

TEST_CASE("fault board: slow notices give way to others", "[handler_faults]") {
  testing::sim_disk disk{1};
  fault_board board{server_id{1}, disk};
  board.add(sample_notice(1));
  for (std::uint64_t id = 2; id <= 2 * fault_board::max_pending; ++id)
    CHECK(board.add({.id = id, .outcome = fault_outcome::slow}));
  CHECK(board.pending().size() == fault_board::max_pending);
  CHECK(board.pending().front() == sample_notice(1));
  CHECK(board.pending().back().id == 2 * fault_board::max_pending);
}

TEST_CASE("stall meter: blames the handler that lasted, once", "[handler_faults]") {
  stall_meter meter;
  for (std::uint64_t brief = 10; brief < 15; ++brief) {
    CHECK_FALSE(meter.stalled(400ms));
    sample(meter, {1, 2, brief});
  }
  CHECK(meter.stalled(400ms) == 1);
  CHECK_FALSE(meter.marked());
  meter.mark_stalled(1);
  CHECK(meter.marked() == 1);
  CHECK(meter.is_busy(1, 200ms));
  CHECK_FALSE(meter.is_busy(1, 400ms));
  CHECK_FALSE(meter.stalled(400ms));
  CHECK_FALSE(meter.take_hang(0ms));
  CHECK_FALSE(meter.take_hang(500ms));
  CHECK(meter.take_hang(400ms) == 1);
  CHECK_FALSE(meter.take_hang(400ms));

  for (int i = 0; i < 5; ++i)
    sample(meter, {1, 20});
  CHECK(meter.stalled(400ms) == 1);
  sample(meter, {30, 31});
  CHECK_FALSE(meter.marked());
  CHECK_FALSE(meter.stalled(400ms));
}

TEST_CASE("stall meter: swapping, overload and a debugger are no hang", "[handler_faults]") {
  const thread_activity before{'R', 1s, 5};
  CHECK(busy_time(before, {'R', 1100ms, 5}, 100ms) == 100ms);
  CHECK(busy_time(before, {'S', 1s, 5}, 100ms) == 100ms);
  CHECK(busy_time(before, {'R', 1010ms, 5}, 100ms) == 10ms);
  CHECK(busy_time(before, {'R', 1100ms, 6}, 100ms) == 0ms);
  CHECK(busy_time(before, {'S', 1s, 6}, 100ms) == 0ms);
  CHECK(busy_time(before, {'D', 1s, 5}, 100ms) == 0ms);
  CHECK(busy_time(before, {'t', 1s, 5}, 100ms) == 0ms);

  stall_meter meter;
  for (int i = 0; i < 100; ++i)
    sample(meter, {1}, 0ms);
  CHECK(meter.stalled(400ms) == 0);
  CHECK_FALSE(meter.is_busy(0, 400ms));
  CHECK_FALSE(meter.take_hang(400ms));

  const auto owner = owner_of("/orders");
  const handler_scope scope{owner, handler_kind::call, "place"};
  const auto own = activity_of(*own_slot());
  CHECK(own.state == 'R');
  CHECK(own.processor_time > 0ns);
}

TEST_CASE("plugin crashes: the application's signal handler still runs", "[handler_faults]") {
  const bool in_handler = GENERATE(false, true);
  const auto child = test::in_child([in_handler] {
    log::set_level(log::level::error);
    std::signal(SIGABRT, [](int) { observe::raw_event{log::level::error, "own_report"}.write(); });
    embed::report_plugin_crashes();
    const auto owner = owner_of("/a \"b\"\n");
    std::optional<handler_scope> scope;
    if (in_handler) scope.emplace(owner, handler_kind::call, "place");
    std::raise(SIGABRT);
  });
  INFO(child.said);
  CHECK(child.says("Z error own_report\n"));
  CHECK(child.aborted == in_handler);
  CHECK(child.says(R"(recipe_crashed plugin=orders version="" component="" mount="/a \"b\"\n" )"
                   "kind=call handler=place") == in_handler);
  CHECK(child.says("recipe_backtrace frame=0 ") == in_handler);
}

}  // namespace troupe::sdk::faults
