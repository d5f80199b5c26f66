// `groups::tcp` between actor systems of this process. test/release/embedded/test_bank.py has the
// faults that need several hosts.
#include <array>
#include <future>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <caf/io/middleman.hpp>

#include <troupe/patterns/entities_tcp.hpp>

#include "test/clients/actors/actor_fixture.hpp"
#include "test/recipes/patterns/pattern_world.hpp"

namespace troupe::test {
namespace {

template <class Module>
void register_types() {
  if constexpr (requires { Module::init_global_meta_objects(); })
    Module::init_global_meta_objects();
}

/// An actor system whose member answers each request with the member's name.
struct tcp_node {
  struct with_middleman : application::config {
    with_middleman() {
      [[maybe_unused]] static const bool once = (register_types<caf::io::middleman>(), true);
      load<caf::io::middleman>();
    }
  };

  explicit tcp_node(const std::string& name, std::uint16_t port = 0)
      : member(system.spawn([name] { return caf::behavior{[name](bool) { return name; }}; })),
        network(groups::tcp(system, "localhost", port)), address(network->listen(member).value()) {}
  ~tcp_node() { caf::anon_send_exit(member, caf::exit_reason::user_shutdown); }

  /// Returns the answer of the member at `target`, or the error's text.
  std::string ask(const std::string& target) {
    const auto peer = network->connect(target);
    if (!peer) return to_call_error(peer.error()).message;
    std::string text;
    const caf::scoped_actor self{system};
    self->request(*peer, pattern_deadline, true)
        .receive([&](const std::string& answer) { text = answer; },
                 [&](const caf::error& error) { text = to_string(error); });
    return text;
  }

  [[nodiscard]] std::uint16_t port() const {
    return static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
  }

  with_middleman config;
  caf::actor_system system{config};
  caf::actor member;
  std::shared_ptr<groups::network> network;
  std::string address;
};

/// A port that accepts nothing. The kernel completes one connection, and ignores all later ones.
class silent_port {
public:
  silent_port() {
    sockaddr_in own{};
    own.sin_family = AF_INET;
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof own;
    auto* const name = reinterpret_cast<sockaddr*>(&own);
    REQUIRE(::bind(socket_, name, size) == 0);
    REQUIRE(::listen(socket_, 0) == 0);
    REQUIRE(::getsockname(socket_, name, &size) == 0);
    address = "127.0.0.1:" + std::to_string(ntohs(own.sin_port));
  }
  silent_port(const silent_port&) = delete;
  silent_port& operator=(const silent_port&) = delete;
  ~silent_port() { ::close(socket_); }

  [[nodiscard]] bool has_connection() const {
    return eventually([this] {
      tcp_info status{};
      socklen_t size = sizeof status;
      return ::getsockopt(socket_, IPPROTO_TCP, TCP_INFO, &status, &size) == 0 &&
             status.tcpi_unacked > 0;
    });
  }

  /// Accepts the one connection, and reads it to its end.
  [[nodiscard]] bool peer_has_closed() const {
    const int connection = ::accept(socket_, nullptr, nullptr);
    const timeval limit{pattern_deadline.count(), 0};
    ::setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    std::array<char, 256> bytes{};
    ssize_t count = 1;
    while (count > 0)
      count = ::read(connection, bytes.data(), bytes.size());
    ::close(connection);
    return count == 0;
  }

  std::string address;

private:
  int socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
};

std::string refusal_of(groups::network& network, const caf::actor& member) {
  const auto address = network.listen(member);
  return address ? "" : to_call_error(address.error()).message;
}

}  // namespace

TEST_CASE("tcp: a connection reaches the process that has the address now") {
  tcp_node ann{"ann"};
  auto bob = std::make_unique<tcp_node>("bob");
  const auto address = bob->address;
  const auto port = bob->port();
  CHECK(address == "localhost:" + std::to_string(port));
  CHECK(ann.ask(address) == "bob");
  CHECK(ann.ask(address) == "bob");
  CHECK(bob->ask(ann.address) == "ann");

  const auto old_member = ann.network->connect(address).value();
  bob.reset();
  exit_reason_of(old_member);
  CHECK_THAT(ann.ask(address), Catch::StartsWith("cannot connect to " + address + ": "));
  const tcp_node carl{"carl", port};
  CHECK(ann.ask(address) == "carl");
}

TEST_CASE("tcp: silent hosts delay no other connection, and their attempts end") {
  tcp_node ann{"ann"};
  const tcp_node bob{"bob"};
  const silent_port silent;
  const auto ask_silent = [&] { return ann.ask(silent.address); };
  auto accepted = std::async(std::launch::async, ask_silent);
  REQUIRE(silent.has_connection());
  auto ignored = std::async(std::launch::async, ask_silent);

  CHECK(ann.ask(bob.address) == "bob");
  CHECK(ignored.wait_for(std::chrono::seconds{0}) == std::future_status::timeout);
  CHECK_THAT(accepted.get(), Catch::Contains("accepts connections, but does not answer"));
  CHECK_THAT(ignored.get(), Catch::Contains("timed out"));
  CHECK(silent.peer_has_closed());
}

TEST_CASE("tcp: two members that connect to each other at once get a working connection") {
  for (int round = 0; round < 10; ++round) {
    tcp_node ann{"ann"}, bob{"bob"};
    const auto reaches = [](tcp_node& from, const std::string& address, const std::string& name) {
      return eventually([&] { return from.ask(address) == name; });
    };
    auto other = std::async(std::launch::async, [&] { return reaches(bob, ann.address, "ann"); });
    CHECK(reaches(ann, bob.address, "bob"));
    CHECK(other.get());
  }
}

TEST_CASE("tcp: a port has one member, until that member closes it") {
  tcp_node ann{"ann"};
  const auto second = groups::tcp(ann.system, "localhost", ann.port());
  CHECK_THAT(refusal_of(*second, ann.member),
             Catch::Contains("cannot listen at " + ann.address) && Catch::Contains("in use"));
  CHECK_THAT(refusal_of(*ann.network, ann.member), Catch::Contains("for each group"));
  ann.network->close();
  CHECK(eventually([&] { return refusal_of(*second, ann.member).empty(); }));
  CHECK(tcp_node{"bob"}.ask(ann.address) == "ann");
}

TEST_CASE("tcp: a member at all addresses advertises the machine's name") {
  tcp_node ann{"ann"};
  std::array<char, 256> name{};
  REQUIRE(::gethostname(name.data(), name.size() - 1) == 0);
  const auto network = groups::tcp(ann.system, "0.0.0.0", 0, {.trusted_network = true});
  const auto address = network->listen(ann.member).value();
  CHECK_THAT(address, Catch::StartsWith(name.data() + std::string{":"}));
}

TEST_CASE("tcp: a member beyond loopback needs trusted_network") {
  tcp_node ann{"ann"};
  for (const auto* const host : {"0.0.0.0", "::", "192.0.2.1", "host-7", "127.0.0.1.example"}) {
    CHECK_THROWS_WITH(groups::tcp(ann.system, host, 4242),
                      Catch::Contains(host) && Catch::Contains("{.trusted_network = true}"));
  }
  for (const auto* const host : {"127.0.0.1", "127.0.0.2", "::1", "localhost"})
    CHECK_NOTHROW(groups::tcp(ann.system, host, 4242));
}

TEST_CASE("tcp: mistakes are named") {
  tcp_node ann{"ann"};
  CHECK_THAT(ann.ask("localhost"), Catch::Contains("not HOST:PORT"));
  CHECK_THAT(refusal_of(*groups::tcp(ann.system), ann.member),
             Catch::Contains("a host and a port"));
  CHECK_THROWS_WITH(groups::tcp(ann.system, "", 4242), Catch::Contains("needs a host"));
  application without_middleman;
  CHECK_THROWS_WITH(groups::tcp(without_middleman.system), Catch::Contains("middleman"));
}

}  // namespace troupe::test
