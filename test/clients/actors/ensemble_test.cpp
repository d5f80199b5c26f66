// Three members in one process.
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <functional>
#include <set>
#include <vector>

#include <troupe/patterns/queue_pool.hpp>
#include <troupe/recipes/lock_monitor.hpp>
#include <troupe/recipes/queue.hpp>
#include <troupe/recipes/topic_subscription.hpp>

#include "test/clients/actors/actor_fixture.hpp"

namespace troupe::test {
namespace {

/// A free loopback port, reserved among all tests as test/support/ports.py does it.
class reserved_port {
public:
  reserved_port() {
    constexpr int lowest = 10'000, count = 20'000;
    for (int i = 0; i < count && !reserve(lowest + (::getpid() + i) % count); ++i) {
    }
    REQUIRE(number_ != 0);
  }
  ~reserved_port() { ::close(name_); }
  reserved_port(const reserved_port&) = delete;
  reserved_port& operator=(const reserved_port&) = delete;

  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(number_); }

private:
  bool reserve(int port) {
    sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
    const auto length = ("troupe-test-port-" + std::to_string(port))
                            .copy(&name.sun_path[1], sizeof name.sun_path - 1);
    const sockaddr_in loopback{.sin_family = AF_INET,
                               .sin_port = htons(static_cast<std::uint16_t>(port)),
                               .sin_addr = {htonl(INADDR_LOOPBACK)},
                               .sin_zero = {}};
    name_ = ::socket(AF_UNIX, SOCK_STREAM, 0);
    const int probe = ::socket(AF_INET, SOCK_STREAM, 0);
    const bool is_free =
        ::bind(name_, reinterpret_cast<const sockaddr*>(&name),
               static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + length)) == 0 &&
        ::bind(probe, reinterpret_cast<const sockaddr*>(&loopback), sizeof loopback) == 0;
    ::close(probe);
    if (is_free)
      number_ = port;
    else
      ::close(name_);
    return is_free;
  }

  int name_ = -1;  ///< A socket whose abstract name is the reservation.
  int number_ = 0;
};

struct embedded_ensemble : actor_application {
  explicit embedded_ensemble(route way) {
    const auto peers = "  peers: { type: peer.tcp, members: { 1: '" + ports[0].address() +
                       "', 2: '" + ports[1].address() + "', 3: '" + ports[2].address() + "' } }\n";
    for (std::size_t i = 0; i < ports.size(); ++i) {
      const auto text = "troupe: 1\nnode: { id: " + std::to_string(i + 1) + ", data_dir: '" +
                        directories[i].path + "' }\ncomponents:\n" + peers +
                        "  log: { type: storage.wal, first_segment_bytes: 1MiB, "
                        "segment_bytes: 1MiB }\n"
                        "  election: { type: election.fast }\n"
                        "  broadcast: { type: broadcast.zab }\n" +
                        host_component(way) + recipe_components;
      files.push_back(embed::yaml::text(text));
      members.emplace_back(system, files.back(), with_test_plugins());
    }
    for (const auto& member : members)
      REQUIRE_FALSE(member.wait_ready());
    REQUIRE(eventually([this] {
      leader = (leader + 1) % members.size();
      return fact_of(members[leader], "broadcast", "leading") == "true";
    }));
  }

  embed::deployment& follower(std::size_t number) {
    return members[(leader + number) % members.size()];
  }

  void restart_follower(std::size_t number) {
    follower(number) = {system, files[(leader + number) % files.size()], with_test_plugins()};
  }

  std::vector<embed::yaml> files;
  std::array<reserved_port, 3> ports;
  std::array<scratch, 3> directories;
  std::vector<embed::deployment> members;
  std::size_t leader = 0;  ///< The index of the first leader.
};

const locks::acquire ensemble_lock{.locks = {{.path = "/troupe/locks/a"}}};

TEST_CASE("session actor: calls survive a leader change and take effect once") {
  constexpr std::size_t rounds = 200;
  const auto way = each_route();
  embedded_ensemble ensemble{way};
  endpoint servers{ensemble.follower(1)};
  if (way == route::remote)
    servers = {native_address(ensemble.follower(0)), native_address(ensemble.follower(1))};
  test_actor actor{ensemble.system, servers, milliseconds{40'000}};
  const auto held = actor.expect(ensemble_lock).locks.at(0);
  actor.expect<subscribed>(locks::monitor{held.path, held.token});
  actor.expect(znodes::create{.path = "/made"});
  auto waiting = actor.start(queues::take{.queue = "late", .wait = wait_forever});

  // Two calls are always in flight, so the leader's end interrupts some.
  for (std::size_t i = 0; i < rounds; ++i) {
    auto put = actor.start(queues::put{.queue = "orders", .data = std::to_string(i)});
    auto create = actor.start(znodes::create{.path = "/made/n-", .sequential = true});
    if (i == 10) ensemble.follower(0).request_stop();
    if (i == rounds - 10) ensemble.follower(0).stop();
    REQUIRE(put().ok());
    REQUIRE(create().ok());
  }
  CHECK(actor.expect(queues::stats{.queue = "orders"}).ready == rounds);
  CHECK(actor.expect(znodes::children{.path = "/made"}).names.size() == rounds);
  actor.expect(queues::put{.queue = "late", .data = "tea"});
  CHECK(waiting().value().messages.size() == 1);
  CHECK_FALSE(actor.has_received<locks::lost>());
  CHECK(actor.expect(locks::release{.path = held.path, .token = held.token}).released);
}

TEST_CASE("client actor: requests and subscriptions continue after an outage") {
  const auto way = each_route();
  embedded_ensemble ensemble{way};
  endpoint servers{ensemble.follower(1)};
  if (way == route::remote) servers = {native_address(ensemble.follower(1))};
  client_user actor{ensemble.system, servers, milliseconds{4'000}};
  actor.expect<subscribed>(topics::subscribe{.topic = "news"});
  auto interrupted = actor.start(queues::take{.queue = "late", .wait = wait_forever});
  actor.expect(topics::publish{.topic = "news", .data = "before", .wait = wait_forever});
  CHECK(actor.receive<topics::delivery>().data == "before");

  ensemble.follower(2).stop();
  ensemble.follower(0).stop();
  CHECK(interrupted().error().code == "connection_lost");
  auto held = actor.start(queues::take{.queue = "late", .wait = wait_forever});
  CHECK(actor.expect_error(znodes::create{.path = "/unsent"}).code == "not_tried");

  ensemble.restart_follower(0);
  test_actor other{ensemble.system, ensemble.follower(0)};
  other.expect(topics::publish{.topic = "news", .data = "after"});
  other.expect(queues::put{.queue = "late", .data = "tea"});
  CHECK(held().value().messages.at(0).data == "tea");
  CHECK(actor.receive<topics::delivery>().data == "after");
  CHECK_FALSE(actor.expect(znodes::exists{.path = "/unsent"}).stat);
  CHECK_FALSE(actor.has_received<subscription_ended>());
  CHECK_FALSE(actor.has_received<session_lost>());
}

TEST_CASE("session actor: a member without a quorum reports the loss of its sessions") {
  embedded_ensemble ensemble{route::embedded};
  test_actor actor{ensemble.system, ensemble.follower(1), milliseconds{4'000}};
  const auto held = actor.expect(ensemble_lock).locks.at(0);
  actor.expect<subscribed>(locks::monitor{held.path, held.token});
  ensemble.follower(2).stop();
  ensemble.follower(0).stop();
  CHECK_THAT(actor.receive<session_lost>().reason, Catch::Contains("has had no leader"));
  CHECK(actor.receive<locks::lost>().token == held.token);
}

TEST_CASE("embedded ensemble: a subscribed actor follows the role and the health") {
  embedded_ensemble ensemble{route::embedded};
  auto& member = ensemble.follower(1);
  REQUIRE_FALSE(member.wait_serving());
  test_actor actor{ensemble.system, member};
  member.subscribe(caf::actor_cast<caf::actor>(actor.self.ptr()));
  const auto await_status = [&](const std::string& status) {
    return eventually([&] { return actor.receive<embed::health_report>().status == status; });
  };
  CHECK(actor.receive<embed::role_changed>().role == embed::server_role::follower);
  CHECK(await_status("serving"));
  ensemble.follower(2).stop();
  ensemble.follower(0).stop();
  CHECK(actor.receive<embed::role_changed>().role == embed::server_role::none);
  CHECK(await_status("starting"));
  CHECK_THAT(member.wait_serving(milliseconds{1}).value().message, Catch::Contains("not serve"));
  member.stop();
  CHECK(await_status("stopped"));
}

TEST_CASE("embedded ensemble: without a quorum, an idle session or pool waits for no timeout") {
  embedded_ensemble ensemble{route::embedded};
  auto& member = ensemble.follower(1);
  test_actor actor{ensemble.system, member, milliseconds{40'000}};
  actor.expect(ensemble_lock);
  ensemble.follower(2).stop();
  ensemble.follower(0).stop();
  const auto closed = actor.start<close_session_result>(close_session{})();
  REQUIRE_FALSE(closed.ok());
  CHECK_THAT(closed.error().message, Catch::Contains("has no quorum"));

  // The gateway's clients are the four recipes and the sessions.
  REQUIRE(eventually([&] { return fact_of(member, "local", "clients") == "4"; }));
  const auto pool = queues::spawn_pool(ensemble.system, member,
                                       {.queue = "orders", .stop_timeout = std::chrono::hours{1}},
                                       [] { return caf::actor{}; });
  CHECK(eventually([&] { return fact_of(member, "local", "clients") == "5"; }));
  actor.self->monitor(pool);
  caf::anon_send_exit(pool, caf::exit_reason::user_shutdown);
  CHECK(actor.receive<caf::down_msg>().source == pool.address());
}

}  // namespace
}  // namespace troupe::test
