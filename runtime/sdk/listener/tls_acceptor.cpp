#include "runtime/sdk/listener/tls_acceptor.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/base/io/replay_stream.hpp"

namespace troupe::sdk {
namespace {

constexpr std::size_t max_pending = 1024;
/// The bound while the process is about to run out of file descriptors.
constexpr std::size_t max_pending_without_files = 8;

counter accepted_counter(metrics& registry, const char* outcome) {
  return registry.counter("troupe_tls_connections_total",
                          "Connections to a port with TLS, by outcome.", {{"outcome", outcome}});
}

kj::Exception handshake_error(const std::string& reason) {
  return {kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(reason.c_str())};
}

}  // namespace

tls_acceptor::tls_acceptor(ports& ports, metrics& registry, settings configured,
                           const tls_credentials& credentials, tls_handshaker& handshaker,
                           std::function<void(accepted_connection)> deliver)
    : ports_(ports), settings_(std::move(configured)), credentials_(credentials),
      handshaker_(handshaker), deliver_(std::move(deliver)),
      tls_connections_(accepted_counter(registry, "tls")),
      plain_connections_(accepted_counter(registry, "plain")),
      failures_(accepted_counter(registry, "failed")),
      failure_log_(ports, settings_.component, "tls_handshake_failed", 10) {}

void tls_acceptor::add(accepted_connection connection) {
  sweep();
  const bool lacks_files = is_among_last_files(*connection.stream, file_limit_);
  while (pending_.size() >= (lacks_files ? max_pending_without_files : max_pending))
    evict();
  const auto number = next_number_++;
  ++per_address_[connection.peer.address];
  auto& entry = pending_[number];
  entry.connection = kj::mv(connection);
  auto deadline =
      ports_.kj_timer.afterDelay(settings_.timeout.count() * kj::NANOSECONDS).then([this] {
        const auto limit = std::chrono::duration_cast<milliseconds>(settings_.timeout).count();
        return kj::Promise<void>{
            handshake_error(formatted("the handshake took longer than {} ms; check the network, "
                                      "and the load of the client and this server",
                                      limit))};
      });
  entry.task = classify(entry)
                   .exclusiveJoin(kj::mv(deadline))
                   .then([this, &entry] {
                     if (entry.connection.stream.get() == nullptr) return;
                     (entry.connection.session ? tls_connections_ : plain_connections_).add();
                     deliver_({kj::mv(entry.connection.stream), entry.connection.peer,
                               entry.connection.session});
                   })
                   .catch_([this, &entry](kj::Exception&& error) {
                     report(entry.connection.peer, error.getDescription().cStr());
                   })
                   .then([this, number] { finish(number); })
                   .eagerlyEvaluate(nullptr);
}

/// Leaves the stream for the component in `entry`, or no stream if the peer sent nothing.
kj::Promise<void> tls_acceptor::classify(pending& entry) {
  auto& connection = entry.connection;
  auto& first = entry.first_bytes;
  return kj::evalNow(
             [&] { return connection.stream->tryRead(first.data(), first.size(), first.size()); })
      .catch_([](kj::Exception&&) { return std::size_t{0}; })
      .then([this, &connection, &first](std::size_t size) -> kj::Promise<void> {
        auto socket = kj::mv(connection.stream);
        if (size == 0) return kj::READY_NOW;  // A load balancer's probe is no failure.
        const std::string_view bytes{first.data(), size};
        if (!tls::starts_handshake(bytes)) {
          if (settings_.options.mode == tls_mode::required)
            return handshake_error("the client does not use TLS, and this port has tls: required; "
                                   "enable TLS in the client");
          connection.stream = kj::heap<reactor::replay_stream>(kj::mv(socket), std::string{bytes});
          return kj::READY_NOW;
        }
        auto session = tls::engine::server(
            credentials_.current(), settings_.options.client_certificates, ports_.clock.wall());
        session.receive(bytes);
        return handshaker_.run(kj::mv(socket), std::move(session), false)
            .then([&connection](kj::Own<tls::stream>&& secured) {
              connection.session = &secured->session();
              connection.stream = kj::mv(secured);
            });
      });
}

void tls_acceptor::finish(std::uint64_t number) {
  finished_.push_back(number);
  sweep_.arm();
}

void tls_acceptor::sweep() {
  for (const auto number : std::exchange(finished_, {}))
    remove(number);
}

/// Drops the oldest connection of the busiest address, so that one host cannot displace others.
void tls_acceptor::evict() {
  const auto busiest =
      std::max_element(per_address_.begin(), per_address_.end(),
                       [](const auto& a, const auto& b) { return a.second < b.second; });
  const auto oldest = std::find_if(pending_.begin(), pending_.end(), [&](const auto& entry) {
    return busiest->second == 1 || entry.second.connection.peer.address == busiest->first;
  });
  report(oldest->second.connection.peer,
         formatted("{} handshakes are pending, and this one was dropped; check for a flood of "
                   "connections, and check the limit of open files",
                   pending_.size()));
  remove(oldest->first);
}

void tls_acceptor::remove(std::uint64_t number) {
  const auto entry = pending_.find(number);
  const auto count = per_address_.find(entry->second.connection.peer.address);
  if (--count->second == 0) per_address_.erase(count);
  pending_.erase(entry);
}

void tls_acceptor::report(const peer_name& peer, const std::string& reason) {
  failures_.add();
  if (settings_.on_failure) settings_.on_failure(peer);
  const auto left_out = failure_log_.take();
  if (!left_out) return;
  log::warning(
      "tls_handshake_failed",
      {{"component", settings_.component},
       {"peer", to_string({peer.address, peer.port})},
       {"reason", reason},
       {"left_out", *left_out},
       {"do", "if the reason names no remedy, check the peer's certificate and TLS settings"}});
}

}  // namespace troupe::sdk
