// The records of requests and their table, on connections whose client and host the test plays.
#include <catch2/catch.hpp>

#include <chrono>
#include <list>

#include <caf/send.hpp>

#include <troupe/testing/sim_disk.hpp>
#include <troupe/testing/sim_time.hpp>

#include "actors/gateway/http/component.hpp"
#include "actors/gateway/http/connection/http_connection.hpp"
#include "runtime/server/reactor/loop_timers.hpp"
#include "runtime/server/reactor/run_queue.hpp"
#include "test/support/caf_world.hpp"
#include "test/unit/http/narrow_stream.hpp"
#include "test/unit/http/scripted_stream.hpp"

namespace troupe::http::test {
namespace {

using namespace std::chrono_literals;
using message_names = std::vector<std::string>;

constexpr std::size_t ample_room = 1 << 20;
constexpr const char* read_request = "GET /v1/tree/a HTTP/1.1\r\nHost: localhost\r\n\r\n";
constexpr const char* watch_request = "GET /v1/watch/a HTTP/1.1\r\nHost: localhost\r\n\r\n";

struct sent_messages {
  message_names names;
  std::uint64_t token = 0;  ///< Of the latest message that needs an answer.
};

/// Stands for the gateway's actor and for all components that a record calls.
class message_recorder final : public sdk::pinned_actor, public role::backup::participant {
public:
  message_recorder(caf::actor_config& config, sdk::reactor_unit& unit, sent_messages& sent)
      : sdk::pinned_actor(config, unit, 0, {}), sent_(sent) {}

  caf::behavior make_behavior() override {
    return handlers<>(
        [this](role::api::request& m) { record("request", m.key.number); },
        [this](role::api::cancel&) { record("cancel"); },
        [this](role::api::changes_sent& m) { record("sent " + std::to_string(m.bytes)); },
        [this](role::overview::request& m) { record("overview", m.token); },
        [this](role::backup::request& m) { record("backup", m.token); },
        [this](role::backup::read& m) { record("read", m.token); },
        [this](role::backup::close&) { record("close"); },
        [this](client_gone&) { record("gone"); });
  }

private:
  void record(std::string name, std::uint64_t token = 0) {
    sent_.names.push_back(std::move(name));
    if (token != 0) sent_.token = token;
  }

  sent_messages& sent_;
};

struct played_client {
  void send(std::string bytes) const {
    stream->arrivals.push_back(std::move(bytes));
    events->readable();
  }
  void reset() const {
    stream->is_reset = true;
    events->readable();
  }
  void make_room() const {
    stream->room = ample_room;
    events->writable();
  }
  [[nodiscard]] std::string take_output() const { return std::exchange(stream->written, {}); }

  narrow_stream* stream = nullptr;
  sdk::byte_stream_events* events = nullptr;
  std::unique_ptr<http_connection> connection;
};

/// The timeout of a request is 5 s. Input and output each have a budget of 32 KiB.
struct gateway_rig final : troupe::test::caf_world, sdk::direct_streams {
  ~gateway_rig() noexcept override {
    clients.clear();
    caf::anon_send_exit(recorder, caf::exit_reason::kill);
    io.waitScope.poll();
  }

  std::unique_ptr<sdk::byte_stream> adopt(kj::Own<kj::AsyncIoStream>& /*connection*/,
                                          sdk::byte_stream_events& events) override {
    auto stream = std::make_unique<narrow_stream>();
    clients.back().stream = stream.get();
    clients.back().events = &events;
    return stream;
  }

  const played_client& connect(std::string request, std::size_t room = ample_room) {
    auto& client = clients.emplace_back();
    client.connection = std::make_unique<http_connection>(
        clients.size(), gateway,
        sdk::accepted_connection{kj::heap<scripted_stream>("", 1), {"127.0.0.1", 0}});
    client.stream->room = room;
    client.send(std::move(request));
    return client;
  }

  /// Lets time pass, runs all that is due, and returns the messages since the previous call.
  message_names run(nanoseconds length = {}) {
    const auto end = timer.now() + length.count() * kj::NANOSECONDS;
    do {
      timer.advanceTo(end);
      io.waitScope.poll();
    } while (timer.nextEvent().orDefault(end + kj::SECONDS) <= end);
    return std::exchange(sent.names, {});
  }

  template <class Handler, class Message>
  void deliver(std::uint64_t token, Handler handler, Message message) {
    auto* const request = gateway.requests.find(token);
    REQUIRE(request != nullptr);
    request->deliver([&] { (request->*handler)(message); });
  }
  void reply_with_data(std::uint64_t token, const std::string& data) {
    read_result node;
    node.data = blob{std::string_view{data}};
    deliver(token, &request_record::on_reply,
            role::api::reply{.number = token, .value = std::move(node)});
  }
  [[nodiscard]] std::vector<std::uint64_t> tokens() const {
    return gateway.requests.tokens_if([](const request_record&) { return true; });
  }

  kj::AsyncIoContext io = kj::setupAsyncIo();
  kj::TimerImpl timer{kj::origin<kj::TimePoint>()};
  reactor::loop_timers timers{timer};
  testing::sim_clock clock{timer};
  testing::sim_entropy entropy{prng{1}};
  testing::sim_workers workers{timers, prng{1}};
  testing::sim_disk disk{1};
  sdk::ports ports{clock, entropy, timers, workers, disk, io.provider->getNetwork(), timer, this};
  reactor::run_queue queue{system, [] {}};
  sent_messages sent;
  const caf::strong_actor_ptr recorder = sdk::spawn_pinned<message_recorder>(queue, sent);
  const access_control access{sdk::option_values::defaults_of(gateway_type().options), nullptr,
                              nullptr};
  traffic_meter traffic;
  std::array<sdk::counter, 6> answers;
  const std::shared_ptr<sdk::metrics> metrics = sdk::metrics::unseen();
  api_context api{{{}, 10, 64 << 10}, ports, *metrics};
  gateway_context gateway{.ports = ports,
                          .access = access,
                          .traffic = traffic,
                          .answers = answers,
                          .self = recorder,
                          .component = 1,
                          .admin = {},
                          .recipes = role::recipe::host{recorder},
                          .overview = role::overview::actor{recorder},
                          .policy_source = {},
                          .request_timeout = 5s,
                          .idle_timeout = 1h,
                          .is_behind_proxy = false,
                          .max_list_entries = 10,
                          .requests = request_table{100},
                          .api = &api};
  std::list<played_client> clients;
};

}  // namespace

TEST_CASE("request table: a late reply cannot reach the connection's next request", "[http]") {
  gateway_rig rig;
  const auto& client = rig.connect(std::string{read_request} + read_request);
  CHECK(rig.run() == message_names{"request"});
  const auto first = rig.sent.token;
  CHECK(first > 100);
  CHECK(rig.run(10s) == message_names{"cancel", "request"});
  CHECK(client.take_output().starts_with("HTTP/1.1 504 "));
  CHECK(rig.gateway.requests.find(first) == nullptr);
  CHECK(rig.tokens() == std::vector{rig.sent.token});
  rig.reply_with_data(rig.sent.token, "data");
  CHECK(client.take_output().ends_with("\r\n\r\ndata"));
  CHECK(rig.run().empty());
  CHECK(rig.tokens().empty());
}

TEST_CASE("api record: a reset cancels any call, and the end of input only a wait", "[http]") {
  gateway_rig rig;
  const auto& reader = rig.connect(read_request);
  reader.send("");
  CHECK(rig.run() == message_names{"request"});
  rig.reply_with_data(rig.sent.token, "data");
  CHECK(reader.take_output().ends_with("data"));
  CHECK(rig.run() == message_names{"gone"});

  rig.connect(read_request).reset();
  CHECK(rig.run() == message_names{"request", "cancel", "gone"});
  rig.connect(watch_request).send("");
  CHECK(rig.run() == message_names{"request", "cancel", "gone"});
  CHECK(rig.answers[0].value() == 2);
  CHECK(rig.api.waiting.size() == 0);
  CHECK(rig.tokens().empty());
}

TEST_CASE("api record: a watch acknowledges written events, and ends after them", "[http]") {
  gateway_rig rig;
  const auto& client = rig.connect(watch_request, 0);
  rig.run();
  const auto token = rig.sent.token;
  const auto report_progress = [&](std::uint64_t through) {
    rig.deliver(token, &request_record::on_changes,
                role::api::changes{token, {}, zxid{through}, through});
  };
  report_progress(5);
  CHECK(rig.run().empty());
  client.make_room();
  CHECK(rig.run() == message_names{"sent 5"});
  CHECK_THAT(client.take_output(), Catch::Contains("\nid: 5\n"));
  rig.run(10s);
  CHECK(client.take_output() == "d\r\n: keepalive\n\n\r\n");

  client.stream->room = 0;
  report_progress(6);
  report_progress(7);
  rig.deliver(token, &request_record::on_reply, role::api::reply{token, error_code::not_leader});
  client.make_room();
  CHECK(rig.run() == message_names{"sent 6", "sent 7", "cancel"});
  const auto output = client.take_output();
  CHECK_THAT(output.substr(0, output.find("event: error")), Catch::Contains("\nid: 7\n"));
  CHECK_THAT(output, Catch::Contains("event: error") && Catch::EndsWith("\r\n0\r\n\r\n"));
}

TEST_CASE("api record: a slow reader gets no byte after its output was released", "[http]") {
  gateway_rig rig;
  const auto& slow = rig.connect(read_request, 10);
  rig.run();
  rig.reply_with_data(rig.sent.token, std::string(100'000, 'a'));
  const auto& fast = rig.connect(read_request);
  rig.run();
  rig.reply_with_data(rig.sent.token, std::string(100'000, 'b'));
  slow.make_room();
  CHECK(rig.run() == message_names{"gone"});
  CHECK(slow.take_output().size() == 10);
  CHECK(fast.take_output().ends_with(std::string(100'000, 'b')));
  CHECK(rig.api.output.held() == 0);
}

TEST_CASE("api record: a large body waits for room, up to the timeout", "[http]") {
  gateway_rig rig;
  const auto put = "PUT /v1/tree/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 20000\r\n\r\n" +
                   std::string(20'000, 'x');
  rig.connect(put);
  rig.connect(put);
  const auto& refused = rig.connect(put);
  CHECK(rig.run() == message_names{"request"});
  const auto token = rig.sent.token;
  rig.deliver(token, &request_record::on_reply, role::api::reply{token, error_code::no_node});
  CHECK(rig.run() == message_names{"request"});
  CHECK(rig.run(5s) == message_names{"gone"});
  CHECK(refused.take_output().starts_with("HTTP/1.1 429 "));
  CHECK(rig.api.input.held() == 20'000);
}

TEST_CASE("http connection: a body needs a minimum rate, and has no total time", "[http]") {
  gateway_rig rig;
  const std::string head =
      "PUT /v1/tree/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 900000\r\n\r\n";
  const auto& trickling = rig.connect(head);
  const auto& steady = rig.connect(head);
  for (int second = 0; second < 9; ++second) {
    rig.run(1s);
    trickling.send("x");
    steady.send(std::string(100'000, 'x'));
  }
  CHECK(rig.run(1s) == message_names{"request"});
  CHECK(steady.take_output().empty());
  CHECK(trickling.take_output().starts_with("HTTP/1.1 408 "));
}

TEST_CASE("http connection: a response needs a minimum rate, and has no total time", "[http]") {
  gateway_rig rig;
  const bool is_steady = GENERATE(true, false);
  const bool reports_room = GENERATE(true, false);
  const auto& client = rig.connect(read_request, 0);
  rig.run();
  rig.reply_with_data(rig.sent.token, std::string(850'000, 'x') + "end");
  for (int second = 0; second < 9; ++second) {
    rig.run(1s);
    client.stream->room = is_steady ? 100'000 : 100;
    if (reports_room) client.events->writable();
  }
  client.make_room();
  CHECK(client.take_output().ends_with("end") == is_steady);
}

TEST_CASE("api record: status 100 invites only an acceptable body", "[http]") {
  gateway_rig rig;
  const std::string head =
      "PUT /v1/tree/a HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: ";
  CHECK(rig.connect(head + "9000000\r\n\r\n").take_output().starts_with("HTTP/1.1 413 "));
  CHECK(rig.run() == message_names{"gone"});
  const auto& client = rig.connect(head + "1\r\n\r\n");
  CHECK(client.take_output() == "HTTP/1.1 100 Continue\r\n\r\n");
  CHECK_FALSE(client.connection->is_busy());
  client.send("x");
  CHECK(rig.run() == message_names{"request"});
}

TEST_CASE("page record: requests share an overview, and each has its own timeout", "[http]") {
  gateway_rig rig;
  const auto& early = rig.connect("GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(rig.run(3s) == message_names{"overview"});
  const auto& late = rig.connect("GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(rig.run(1s).empty());
  CHECK(early.take_output().starts_with("HTTP/1.1 504 "));
  role::findings::report report;
  report.own.metrics = "series 1\n";
  rig.deliver(rig.tokens().at(0), &request_record::on_overview, report);
  CHECK(late.take_output().empty());
  report.own.token = rig.sent.token;
  rig.deliver(rig.tokens().at(0), &request_record::on_overview, report);
  CHECK(late.take_output().ends_with("\r\n\r\nseries 1\n"));
}

TEST_CASE("backup record: a chunk follows the previous write, and an error cuts off", "[http]") {
  gateway_rig rig;
  const auto answer = [&](role::backup::reply reply) {
    rig.deliver(rig.sent.token, &request_record::on_backup, std::move(reply));
    return rig.run();
  };
  const auto& client = rig.connect("GET /commands/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n", 0);
  CHECK(rig.run() == message_names{"backup"});
  const handle<role::backup::read, role::backup::close> storage{rig.recorder};
  auto file = std::make_shared<const role::backup::file>(storage, 1, zxid{7}, 9);
  CHECK(answer({.file = std::move(file)}) == message_names{"read"});
  CHECK(answer({.chunk = blob{std::string_view{"abc"}}}).empty());
  client.make_room();
  CHECK(rig.run() == message_names{"read"});
  CHECK(answer({.error = error_code::operation_timeout}) == message_names{"close", "gone"});
  CHECK_THAT(client.take_output(),
             Catch::Contains("\r\nContent-Length: 9\r\n") && Catch::EndsWith("\r\n\r\nabc"));
}

TEST_CASE("http connection: a long pipeline leaves other connections a turn", "[http]") {
  gateway_rig rig;
  std::string requests;
  for (int i = 0; i < 200; ++i)
    requests += "GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n";
  rig.connect(requests);
  CHECK(rig.answers[2].value() < 200);
  rig.connect("GET /%zz HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(rig.answers[4].value() == 1);
  CHECK(rig.run().empty());
  CHECK(rig.answers[2].value() == 200);
}

}  // namespace troupe::http::test
