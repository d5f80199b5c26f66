/// A member that has lost its quorum: what it serves in read-only mode, and how it stops.
#include <catch2/catch.hpp>

#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "runtime/testing/safety/wire.hpp"
#include "test/simulation/world.hpp"

namespace troupe::test::lost_quorum {
namespace {

using namespace std::chrono_literals;

constexpr unsigned client_port = 2181;

void ensure(bool holds, const std::string& violation) {
  if (!holds) throw std::runtime_error{violation};
}

/// A ZooKeeper client that keeps its session over connections. Its calls run the simulation.
class zookeeper_client {
public:
  enum class outcome { refused, expired, read_only, read_write };
  struct reply {
    error_code error;
    std::string body;
  };

  zookeeper_client(testing::sim_ensemble& ensemble, bool accepts_read_only)
      : ensemble_(ensemble), accepts_read_only_(accepts_read_only) {}

  outcome connect(std::uint32_t member) {
    stream_ = nullptr;
    const auto& host = ensemble_.server(member).host();
    auto stream = await(ensemble_.world().network().connect("client", host, client_port));
    if (!stream) return outcome::refused;
    stream_ = kj::mv(*stream);
    wire_writer request;
    request.int32(0).int64(last_zxid_).int32(30'000).int64(session_).text(password_);
    send(request.boolean(accepts_read_only_));
    const auto frame = receive();
    if (!frame) return outcome::refused;
    wire_reader response{*frame};
    response.int32();
    if (response.int32() == 0) return outcome::expired;
    const auto granted = response.int64();
    ensure(session_ == 0 || session_ == granted, "a client gets another session than its own");
    session_ = granted;
    password_ = response.text();
    return response.boolean() ? outcome::read_only : outcome::read_write;
  }

  error_code create(const std::string& path, bool ephemeral = false) {
    send(header(1).text(path).text("0").open_acl().int32(ephemeral ? 1 : 0));
    return receive_reply().error;
  }
  void begin_set(const std::string& path, const std::string& data) {
    send(header(5).text(path).text(data).int32(-1));
  }
  error_code set(const std::string& path, const std::string& data) {
    begin_set(path, data);
    return receive_reply().error;
  }
  std::string get(const std::string& path) {
    send(header(4).text(path).boolean(false));
    const auto answer = receive_reply();
    ensure(answer.error == error_code::ok, "cannot read " + path);
    return wire_reader{answer.body}.text();
  }
  void expect_close() { ensure(!receive(), "a reply comes instead of the end of the connection"); }

private:
  /// Returns nothing if the connection has failed.
  template <class T>
  std::optional<T> await(kj::Promise<T> promise) {
    std::optional<T> result;
    bool done = false;
    const auto task = promise
                          .then([&](T value) { result.emplace(kj::mv(value)); },
                                [&](kj::Exception&&) { result.reset(); })
                          .then([&] { done = true; })
                          .eagerlyEvaluate(nullptr);
    ensure(ensemble_.run_until([&] { return done; }, 10s), "a client waits for 10 s");
    return result;
  }

  wire_writer header(std::int32_t opcode) { return wire_writer{}.int32(++xid_).int32(opcode); }

  /// A failure shows at the next `receive`.
  void send(const wire_writer& request) {
    const auto frame = request.frame();
    await(stream_->write(frame.data(), frame.size()).then([] { return true; }));
  }

  std::optional<std::string> read_exactly(std::size_t size) {
    std::string bytes(size, '\0');
    if (await(stream_->tryRead(bytes.data(), size, size)) != size) return std::nullopt;
    return bytes;
  }

  std::optional<std::string> receive() {
    const auto length = read_exactly(4);
    if (!length) return std::nullopt;
    return read_exactly(static_cast<std::size_t>(wire_reader{*length}.int32()));
  }

  reply receive_reply() {
    const auto frame = receive();
    ensure(frame.has_value(), "the connection ends before a reply");
    wire_reader in{*frame};
    ensure(in.int32() == xid_, "a reply has the wrong xid");
    const auto zxid = in.int64();
    ensure(zxid >= std::exchange(last_zxid_, zxid), "a client goes back in time");
    const auto error = static_cast<error_code>(in.int32());
    return {error, frame->substr(frame->size() - in.left())};
  }

  testing::sim_ensemble& ensemble_;
  const bool accepts_read_only_;
  kj::Own<kj::AsyncIoStream> stream_;
  std::uint64_t session_ = 0;
  std::string password_ = std::string(16, '\0');
  std::uint64_t last_zxid_ = 0;
  std::int32_t xid_ = 0;
};

using outcome = zookeeper_client::outcome;

/// Three members, of which one, the `victim_`, has clients and loses the others.
class quorum_scenario {
public:
  explicit quorum_scenario(std::uint64_t seed)
      : ensemble_(seed, {.components = "  clients: { type: gateway.zookeeper, read_only_mode: true,"
                                       " listen: \"0.0.0.0:2181\" }\n"}) {
    ensure(ensemble_.start(), "the ensemble does not start");
    victim_ = 1 + static_cast<std::uint32_t>(random().below(ensemble_.size()));
    ensemble_.run_for(100ms);
    for (auto* const client : {&reader_, &owner_, &writer_})
      ensure(client->connect(victim_) == outcome::read_write, "a client gets no session");
    ensure(owner_.create("/lock", true) == error_code::ok, "cannot create /lock");
    ensure(reader_.create("/value") == error_code::ok, "cannot create /value");
    ensure(reader_.set("/value", "committed") == error_code::ok, "cannot write /value");
  }

  void read_without_quorum() {
    const bool is_isolated = random().chance(1, 2);
    is_isolated ? ensemble_.isolate(victim_) : crash_others();
    writer_.begin_set("/value", "uncommitted");
    for (auto* const client : {&reader_, &owner_, &writer_})
      client->expect_close();
    if (is_isolated) write_at_majority();
    ensemble_.run_for(milliseconds{10 + random().below(2000)});
    check_read_only_mode();

    ensure(ensemble_.heal(), "the ensemble does not recover");
    reader_.expect_close();
    for (auto* const client : {&reader_, &owner_})
      ensure(client->connect(victim_) == outcome::read_write, "a session has not survived");
    ensure(owner_.get("/lock") == "0", "the ephemeral znode has changed");
    if (is_isolated) ensure(reader_.get("/majority") == "new", "the member stays stale");
    ensure(reader_.get("/value") != "refused", "a refused write has taken effect");
    ensure(reader_.set("/value", "later") == error_code::ok, "a resumed session cannot write");
  }

  /// An isolated member notices the loss only during its stop, when its links have been silent.
  void stop_without_quorum() {
    ensure(ensemble_.client(victim_).open(), "the embedded client gets no session");
    const bool is_isolated = random().chance(1, 2);
    is_isolated ? ensemble_.isolate(victim_) : crash_others();
    writer_.begin_set("/value", "pending");
    ensemble_.run_for(milliseconds{1 + random().below(20)});
    auto& server = ensemble_.server(victim_);
    server.stop();
    // The idle clients of this test never close their connections, which costs up to a second.
    const auto limit = is_isolated ? 4s : 1400ms;
    ensure(ensemble_.run_until([&] { return !server.running(); }, limit), "the stop waits");
    ensure(server.failure().empty(), "the stop is not clean: " + server.failure());
  }

private:
  prng& random() { return ensemble_.world().random(); }

  void crash_others() {
    for (std::uint32_t member = 1; member <= ensemble_.size(); ++member)
      if (member != victim_) ensemble_.crash(member);
  }

  void write_at_majority() {
    auto& client = ensemble_.client(victim_ % ensemble_.size() + 1);
    ensure(client.create("/majority", "new") == error_code::ok, "the majority cannot write");
  }

  void check_read_only_mode() {
    ensure(writer_.connect(victim_) == outcome::refused, "a client that did not opt in is served");
    ensure(owner_.connect(victim_) == outcome::refused, "the owner of a lock is served");
    zookeeper_client newcomer{ensemble_, true};
    for (auto* const client : {&reader_, &newcomer}) {
      ensure(client->connect(victim_) == outcome::read_only, "a reader is not served");
      ensure(client->set("/value", "refused") == error_code::not_read_only, "a write is taken");
      ensure(client->get("/value") == "committed", "a read does not show the committed data");
    }
  }

  testing::sim_ensemble ensemble_;
  std::uint32_t victim_ = 0;
  zookeeper_client reader_{ensemble_, true};
  zookeeper_client owner_{ensemble_, true};  ///< Owns an ephemeral znode.
  zookeeper_client writer_{ensemble_, false};
};

void run_seeds(std::uint64_t count, void (quorum_scenario::*steps)()) {
  if (!only_seed()) sdk::log::set_level(sdk::log::level::none);
  KJ_DEFER(sdk::log::set_level(sdk::log::level::info));
  for_each_seed(count, [steps](std::uint64_t seed) -> std::vector<std::string> {
    try {
      (quorum_scenario{seed}.*steps)();
    } catch (const std::exception& violation) {
      return {violation.what()};
    }
    return {};
  });
}

}  // namespace

TEST_CASE("simulation: read-only mode serves committed data, and no owner of a lock",
          "[simulation][lost_quorum]") {
  run_seeds(40, &quorum_scenario::read_without_quorum);
}

TEST_CASE("simulation: a member without a quorum stops without waiting for its writes",
          "[simulation][lost_quorum]") {
  run_seeds(30, &quorum_scenario::stop_without_quorum);
}

}  // namespace troupe::test::lost_quorum
