// The parts of an HTTP connection. records_test.cpp runs whole connections.
#include <catch2/catch.hpp>

#include <chrono>
#include <deque>
#include <set>

#include <troupe/base/prng.hpp>

#include "actors/gateway/http/api/input_budget.hpp"
#include "actors/gateway/http/connection/client_socket.hpp"
#include "actors/gateway/http/connection/deadline.hpp"
#include "actors/gateway/http/core/request_state.hpp"
#include "actors/gateway/http/core/response_head.hpp"
#include "test/unit/http/narrow_stream.hpp"

namespace troupe::http::test {
namespace {

using namespace std::chrono_literals;

struct socket_rig {
  client_socket::read_buffer shared{};
  narrow_stream* stream = new narrow_stream;
  client_socket socket{std::unique_ptr<sdk::byte_stream>{stream}, shared};
};

/// Runs at most one timer, which is all that a deadline may have.
struct single_timer final : sdk::clock, sdk::timers {
  [[nodiscard]] monotonic_time now() const override { return time; }
  [[nodiscard]] wall_time wall() const override { return {}; }
  sdk::timer after(nanoseconds delay, std::function<void()> run) override {
    ++started;
    due = time + delay;
    callback = std::move(run);
    return std::make_unique<sdk::timer_handle>();
  }
  void pass(nanoseconds length) {
    time = time + length;
    if (callback && due <= time) std::exchange(callback, nullptr)();
  }

  monotonic_time time, due;
  std::function<void()> callback;
  int started = 0;
};

std::set<request_state> reachable_from(request_state start) {
  std::set<request_state> found;
  for (std::vector pending{start}; !pending.empty();) {
    const auto from = pending.back();
    pending.pop_back();
    for (int number = 0; number <= static_cast<int>(request_state::aborted); ++number) {
      const auto to = static_cast<request_state>(number);
      if (may_follow(from, to) && found.insert(to).second) pending.push_back(to);
    }
  }
  return found;
}

}  // namespace

TEST_CASE("client socket: unread input survives the reads of other sockets", "[http]") {
  socket_rig rig;
  rig.stream->arrivals = {"first second", " third", "", "never"};
  rig.socket.input().remove_prefix(6);
  rig.socket.keep_input();
  rig.shared.fill('?');
  rig.socket.input().remove_prefix(1);
  CHECK(rig.socket.input() == "econd");
  CHECK_FALSE(rig.socket.has_ended());
  rig.socket.read_ahead();
  CHECK(rig.socket.has_ended());
  CHECK(std::exchange(rig.socket.input(), {}) == "econd third");
  CHECK(rig.socket.input().empty());
  CHECK(rig.socket.take_received() == 18);
}

TEST_CASE("client socket: reading ahead is bounded", "[http]") {
  socket_rig rig;
  rig.stream->arrivals.assign(100, std::string(1024, 'x'));
  rig.socket.read_ahead();
  CHECK(rig.socket.input().size() == rig.shared.size());
}

TEST_CASE("client socket: a small response is one write, and a full socket gets none", "[http]") {
  socket_rig rig;
  rig.socket.text() += "head ";
  rig.socket.borrow("body");
  CHECK((rig.socket.flush() && rig.socket.flush()));
  CHECK(rig.stream->writes == 1);
  rig.stream->room = 100;
  rig.socket.unblock();
  CHECK(rig.socket.flush());
  CHECK(rig.stream->writes == 2);
  CHECK(rig.stream->written == "head body");
}

TEST_CASE("client socket: output keeps its order through partial writes", "[http]") {
  prng random{1};
  socket_rig rig;
  for (int round = 0; round < 100; ++round) {
    std::string expected = rig.socket.text() = "head";
    std::deque<std::string> parts;
    for (char name = 'a'; name < 'h'; ++name) {
      expected += parts.emplace_back(random.below(random.below(2) == 0 ? 40'000 : 10), name);
      rig.socket.borrow(parts.back());
    }
    while (rig.socket.has_output()) {
      rig.stream->room = random.below(30'000);
      rig.socket.unblock();
      REQUIRE(rig.socket.flush());
    }
    REQUIRE((std::exchange(rig.stream->written, {}) == expected));
    REQUIRE(rig.socket.take_sent() == expected.size());
  }
}

TEST_CASE("deadline: only the latest one expires, and postponing starts no timer", "[http]") {
  single_timer timers;
  int expiries = 0;
  deadline limit{timers, timers, [&] { ++expiries; }};
  limit.set(5s);
  limit.set(30s);
  CHECK(timers.started == 1);
  timers.pass(29s);
  CHECK(expiries == 0);
  timers.pass(1s);
  CHECK(expiries == 1);
  limit.set(30s);
  limit.set(1s);
  timers.pass(1s);
  CHECK(expiries == 2);
  limit.set(1s);
  limit.clear();
  timers.pass(1h);
  CHECK(expiries == 2);
}

TEST_CASE("request state: a request is executed once, and gets one response", "[http]") {
  using enum request_state;
  CHECK(reachable_from(accepted).size() == static_cast<std::size_t>(aborted));
  for (const auto state : reachable_from(accepted)) {
    const auto later = reachable_from(state);
    CHECK(later.contains(finishing) == !is_final(state));
    for (const auto next : later) {
      CHECK((!is_responding(state) || is_responding(next) || next == aborted));
      CHECK((state < awaiting_host || next > awaiting_host));
    }
  }
}

TEST_CASE("response head: the framing depends on status, method and version", "[http]") {
  const auto check = [](response_head head, body_framing framing, const std::string& fields) {
    head.reason = "R";
    head.date = "D";
    std::string out;
    CHECK(append_head(out, head) == framing);
    CHECK(out == "HTTP/1.1 " + std::to_string(head.status) + " R\r\n" + fields + "Date: D\r\n");
  };
  check({200, {}, 12, {}}, body_framing::plain, "Content-Length: 12\r\n");
  check({200, {}, 12, {}, true}, body_framing::none, "Content-Length: 12\r\n");
  check({204, {}, 0, {}}, body_framing::none, "");
  check({304, {}, 0, {}}, body_framing::none, "");
  check({200, {}, std::nullopt, {}}, body_framing::chunks, "Transfer-Encoding: chunked\r\n");
  check({200, {}, std::nullopt, {}, false, true, true}, body_framing::plain,
        "Connection: close\r\n");
}

TEST_CASE("input budget: only a reservation that had to wait is notified", "[http]") {
  input_budget budget{100};
  int grants = 0;
  std::optional<input_budget::reservation> first{std::in_place, budget, "a", 60, [&] { ++grants; }};
  const input_budget::reservation second{budget, "b", 60, [&] { ++grants; }};
  CHECK((first->is_granted() && !second.is_granted() && grants == 0));
  first.reset();
  CHECK((second.is_granted() && grants == 1 && budget.held() == 60));
}

}  // namespace troupe::http::test
