#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <troupe/client/tls_stream.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "test/server/security/tls/authority.hpp"

namespace troupe::tls_test {
namespace {

using namespace std::chrono_literals;
using connection_ptr = kj::Own<kj::AsyncIoStream>;

std::string jute_int(std::size_t value) {
  return {static_cast<char>(value >> 24), static_cast<char>(value >> 16),
          static_cast<char>(value >> 8), static_cast<char>(value)};
}
std::string jute_bytes(const std::string& bytes) { return jute_int(bytes.size()) + bytes; }

/// Three members with mutual TLS between them, and TLS on the ZooKeeper port.
class tls_ensemble {
public:
  explicit tls_ensemble(std::uint64_t seed, const std::string& client_mode = "required")
      : sim(seed, options(client_mode)) {
    for (std::uint32_t member = 1; member <= 3; ++member)
      install(member, ca.issue(host_of(member), "DNS:" + host_of(member)));
  }

  static std::string host_of(std::uint32_t member) { return "member" + std::to_string(member); }

  void install(std::uint32_t member, const credential& own) {
    auto& disk = sim.server(member).disk();
    disk.put("own.pem", own.certificate);
    disk.put("own.key", own.key);
    disk.put("ca.pem", ca.pem());
  }

  /// Nothing if the promise fails, or takes longer than `limit`.
  template <class T>
  std::optional<T> await(kj::Promise<T> promise, nanoseconds limit = 3s) {
    std::optional<T> value;
    bool done = false;
    const auto task = promise.then([&](T&& got) { value = kj::mv(got), done = true; })
                          .eagerlyEvaluate([&](kj::Exception&&) { done = true; });
    sim.run_until([&] { return done; }, limit);
    return value;
  }

  kj::Promise<connection_ptr> connect_plain(std::uint32_t member) {
    return sim.world().network().connect("client", host_of(member), 2181);
  }

  std::optional<kj::Own<tls::stream>> connect(std::uint32_t member) {
    return await(connect_plain(member).then([this, member](connection_ptr&& socket) {
      return tls::handshake(kj::mv(socket),
                            tls::engine::client(*user_, host_of(member), start_time));
    }));
  }

  std::optional<std::string> read(kj::AsyncIoStream& from, std::size_t size) {
    std::string bytes(size, '\0');
    const auto got = await(kj::evalNow([&] { return from.tryRead(bytes.data(), size, size); }));
    return got ? std::optional{bytes.substr(0, *got)} : std::nullopt;
  }

  bool write(kj::AsyncIoStream& to, const std::string& bytes) {
    auto written = kj::evalNow([&] { return to.write(bytes.data(), bytes.size()); });
    return await(written.then([] { return true; })).has_value();
  }

  /// Sends a packet of ZooKeeper's protocol and returns the next one; empty on failure.
  std::string call(kj::AsyncIoStream& on, const std::string& packet) {
    const auto header = write(on, jute_bytes(packet)) ? read(on, 4).value_or("") : "";
    if (header.size() < 4) return {};
    std::size_t size = 0;
    for (const char byte : header)
      size = size << 8 | static_cast<unsigned char>(byte);
    return read(on, size).value_or("");
  }

  bool open_session(kj::AsyncIoStream& on) {
    const std::string zeros(16, '\0');
    return !call(on,
                 zeros.substr(0, 12) + jute_int(30'000) + zeros.substr(0, 8) + jute_bytes(zeros))
                .empty();
  }

  bool create(kj::AsyncIoStream& on, const std::string& path, const std::string& data) {
    const auto open_acl = jute_int(1) + jute_int(31) + jute_bytes("world") + jute_bytes("anyone");
    return call(on, jute_int(1) + jute_int(1) + jute_bytes(path) + jute_bytes(data) + open_acl +
                        jute_int(0))
        .ends_with(jute_int(0) + jute_bytes(path));
  }

  std::string get(kj::AsyncIoStream& on, const std::string& path) {
    return call(on, jute_int(2) + jute_int(4) + jute_bytes(path) + '\0');
  }

  /// The subject of the certificate that a new connection to the member is shown.
  std::string shown_subject(std::uint32_t member) {
    const auto secured = connect(member);
    return secured ? (*secured)->session().peer_subject() : "";
  }

  authority ca{"ca"};
  testing::sim_ensemble sim;

private:
  static testing::sim_ensemble_options options(const std::string& client_mode) {
    const std::string files = "tls_certificate: own.pem, tls_key: own.key, tls_ca: ca.pem";
    return {.components =
                "  clients: { type: gateway.zookeeper, tls: " + client_mode + ", " + files + " }\n",
            .peer_options = "tls: required, " + files};
  }

  tls::shared_context user_ = context_of(files_of(ca.issue("user"), ca.pem()));
};

template <class T>
T required(std::optional<T> value) {
  REQUIRE(value.has_value());
  return kj::mv(*value);
}

}  // namespace

TEST_CASE("an ensemble with TLS keeps acknowledged writes through crashes and partitions") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 4));
  CAPTURE(seed);
  tls_ensemble world{seed};
  REQUIRE(world.sim.start());
  world.sim.disturb(6s);
  std::vector<std::string> acknowledged;
  const auto end = world.sim.world().now() + 6s;
  for (std::uint32_t i = 0; world.sim.world().now() < end; ++i) {
    const auto path = "/n" + std::to_string(i);
    auto client = world.connect(1 + i % 3);
    if (client && world.open_session(**client) && world.create(**client, path, path))
      acknowledged.push_back(path);
    world.sim.run_for(150ms);
  }
  REQUIRE(world.sim.heal());
  world.sim.run_for(1s);
  CHECK(world.sim.faults() > 0);
  CHECK_FALSE(acknowledged.empty());
  for (std::uint32_t member = 1; member <= 3; ++member)
    for (const auto& path : acknowledged)
      CHECK(world.sim.client(member).get(path) == path);
}

TEST_CASE("a znode larger than the network's window passes plain and TLS clients of one port") {
  tls_ensemble world{1, "optional"};
  REQUIRE(world.sim.start());
  std::string data;
  for (int i = 0; data.size() < 700'000; ++i)
    data += std::to_string(i);
  auto secured = required(world.connect(1));
  auto plain = required(world.await(world.connect_plain(2)));
  REQUIRE((world.open_session(*secured) && world.open_session(*plain)));
  REQUIRE(world.create(*secured, "/large", data));
  world.sim.run_for(200ms);
  CHECK(world.get(*secured, "/large").find(data) != std::string::npos);
  CHECK(world.get(*plain, "/large").find(data) != std::string::npos);
}

TEST_CASE("a member is kept out until its certificate is valid for its own host") {
  // Member 1 mostly accepts links and member 3 dials them, which covers the checks on both ends.
  const auto member = GENERATE(as<std::uint32_t>{}, 1, 3);
  const bool trusted = GENERATE(true, false);
  CAPTURE(member, trusted);
  tls_ensemble world{member};
  const auto own_host = "DNS:" + tls_ensemble::host_of(member);
  world.install(member, trusted ? world.ca.issue("wrong", "DNS:member2")
                                : authority{"other"}.issue("wrong", own_host));
  for (std::uint32_t i = 1; i <= 3; ++i)
    world.sim.restart(i);
  REQUIRE(world.sim.world().run_until([&] { return world.sim.server(member).running(); }, 1s));
  world.sim.run_for(3s);
  CHECK_FALSE(world.sim.client(member).connected());
  world.install(member, world.ca.issue("right", own_host));
  CHECK(world.sim.run_until([&] { return world.sim.client(member).connected(); }, 20s));
}

TEST_CASE("a reload keeps connections, and a bad reload keeps the certificate") {
  tls_ensemble world{1};
  REQUIRE(world.sim.start());
  auto client = required(world.connect(1));
  REQUIRE(world.open_session(*client));
  const auto renewed = world.ca.issue("renewed", "DNS:member1");
  world.sim.server(1).disk().put("own.pem", renewed.certificate);
  world.sim.run_for(2s);
  CHECK(world.shown_subject(1) == "CN=member1");
  world.install(1, renewed);
  world.sim.run_for(2s);
  CHECK(world.shown_subject(1) == "CN=renewed");
  CHECK(world.create(*client, "/after", ""));
}

TEST_CASE("silent connections are bounded in number and time, and delay no other client") {
  tls_ensemble world{1};
  REQUIRE(world.sim.start());
  auto oldest = required(world.await(world.connect_plain(1)));
  auto connecting = kj::heapArrayBuilder<kj::Promise<connection_ptr>>(1024);
  while (!connecting.isFull())
    connecting.add(world.connect_plain(1));
  auto silent = required(world.await(kj::joinPromises(connecting.finish())));
  const auto is_closed = [&](kj::AsyncIoStream& socket) {
    const auto before = world.sim.world().now();
    return world.read(socket, 1).value_or("").empty() && world.sim.world().now() - before < 1s;
  };
  CHECK(is_closed(*oldest));
  CHECK(world.shown_subject(1) == "CN=member1");
  CHECK_FALSE(is_closed(*silent.back()));
  world.sim.run_for(10s);
  CHECK(is_closed(*silent[1000]));
}

TEST_CASE("a member with an expired certificate does not start, and says why") {
  tls_ensemble world{1};
  world.install(1, world.ca.issue("old", "DNS:member1", 0));
  world.sim.restart(1);
  REQUIRE(world.sim.world().run_until([&] { return !world.sim.server(1).running(); }, 1min));
  CHECK_THAT(world.sim.server(1).failure(), Catch::Matchers::Contains("(CN=old) expired at"));
}

}  // namespace troupe::tls_test
