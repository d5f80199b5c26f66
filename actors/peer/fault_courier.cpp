#include "actors/peer/fault_courier.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/random.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <kj/io.h>

#include "actors/peer/link/connection.hpp"

namespace troupe::peer {
namespace {

using deadline = std::chrono::steady_clock::time_point;

/// A socket whose calls block until a deadline at most.
class deadline_socket {
public:
  explicit deadline_socket(deadline end) : end_(end) {}

  bool connect(const addrinfo& to) {
    socket_ =
        kj::AutoCloseFd{::socket(to.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    // Otherwise the hello would wait for the acknowledgement of the TLS handshake's last message.
    const int on = 1;
    ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    // The first send reports a failure that comes later.
    return socket_.get() >= 0 &&
           (::connect(socket_.get(), to.ai_addr, to.ai_addrlen) == 0 || errno == EINPROGRESS);
  }

  bool send(std::string_view bytes) {
    while (!bytes.empty()) {
      const auto sent =
          wait_for(POLLOUT) ? ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) : -1;
      if (sent < 0) return false;
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
    return true;
  }

  /// Returns no bytes after the end of the input, an error or the deadline.
  std::string_view receive() {
    const auto size =
        wait_for(POLLIN) ? ::recv(socket_.get(), buffer_.data(), buffer_.size(), 0) : -1;
    return {buffer_.data(), size < 0 ? 0 : static_cast<std::size_t>(size)};
  }

private:
  bool wait_for(short events) {
    for (;;) {
      const auto left = std::chrono::ceil<milliseconds>(end_ - deadline::clock::now()).count();
      pollfd watched{socket_.get(), events, 0};
      const int ready = left > 0 ? ::poll(&watched, 1, static_cast<int>(left)) : 0;
      if (ready >= 0 || errno != EINTR) return ready > 0;
    }
  }

  const deadline end_;
  kj::AutoCloseFd socket_;
  std::array<char, 4096> buffer_{};
};

/// A probe makes no link, so its handshake never asks this question.
class probe_gate final : public gate {
  [[nodiscard]] bool is_used(channel /*on*/) const override { return false; }
};

hello hello_with_fault(const identity& own, server_id to, const std::string& notice) {
  std::string nonce(nonce_bytes, '\0');
  if (::getrandom(nonce.data(), nonce.size(), 0) != static_cast<ssize_t>(nonce.size()))
    throw std::system_error{errno, std::generic_category(), "getrandom"};
  auto first = hello_of(own, std::move(nonce));
  first.to = to;
  first.channel = channel::broadcast;
  first.probe = true;
  first.fault = notice;
  return first;
}

bool flush(tls::engine& session, deadline_socket& socket) {
  const bool sent = socket.send(session.output());
  session.consume_output(session.output().size());
  return sent;
}

enum class tls_outcome : std::uint8_t { established, failed, not_spoken };

tls_outcome establish(tls::engine& session, deadline_socket& socket) {
  for (bool answered = false;; answered = true) {
    const auto status = session.handshake();
    if (!flush(session, socket) || status == tls::engine::status::failed)
      return tls_outcome::failed;
    if (status == tls::engine::status::done) return tls_outcome::established;
    const auto bytes = socket.receive();
    if (!answered && (bytes.empty() || bytes.front() == stream_magic.front()))
      return tls_outcome::not_spoken;
    if (bytes.empty()) return tls_outcome::failed;
    session.receive(bytes);
  }
}

/// Runs the probe, inside `session` if that is not null. Returns whether the member took the
/// notice.
bool run_probe(const identity& own, hello first, deadline_socket& socket, tls::engine* session) {
  const probe_gate rules;
  const link_limits limits;
  connection probe{0, own, rules, limits, side::dialed, std::move(first), {}};
  for (;;) {
    const bool sent = session != nullptr ? session->write(probe.output()) && flush(*session, socket)
                                         : socket.send(probe.output());
    probe.sent(probe.output().size());
    if (!sent || probe.where() != connection::phase::greeting) return probe.has_passed_fault();
    const auto bytes = socket.receive();
    if (bytes.empty()) return false;
    if (session == nullptr) {
      probe.receive(bytes, {});
      continue;
    }
    session->receive(bytes);
    std::array<char, 4096> plain{};
    for (auto got = session->read(plain); got.bytes != 0; got = session->read(plain))
      probe.receive({plain.data(), got.bytes}, {});
  }
}

struct delivery {
  const fault_courier& courier;
  server_id member;
  const std::string& notice;
  deadline end;

  [[nodiscard]] bool to_socket(const addrinfo& target, const std::string& host) const {
    deadline_socket socket{end};
    if (!socket.connect(target)) return false;
    auto first = hello_with_fault(courier.own, member, notice);
    if (courier.tls_mode != sdk::tls_mode::off) {
      auto session = tls::engine::client(*courier.tls_context, host);
      const auto outcome = establish(session, socket);
      if (outcome == tls_outcome::established)
        return run_probe(courier.own, std::move(first), socket, &session);
      const bool may_be_plain =
          outcome == tls_outcome::not_spoken && courier.tls_mode == sdk::tls_mode::optional;
      if (!may_be_plain || !socket.connect(target)) return false;
    }
    return run_probe(courier.own, std::move(first), socket, nullptr);
  }

  [[nodiscard]] bool to_address(const sdk::address& address) const {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    const auto port = std::to_string(address.port);
    if (::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found) != 0) return false;
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> all{found, ::freeaddrinfo};
    for (const auto* target = found; target != nullptr; target = target->ai_next)
      if (to_socket(*target, address.host)) return true;
    return false;
  }

  bool operator()() const {
    return std::ranges::any_of(courier.members.at(member),
                               [this](const auto& address) { return to_address(address); });
  }
};

}  // namespace

std::vector<server_id> fault_courier::operator()(const sdk::fault_notice& notice,
                                                 nanoseconds timeout) const {
  const auto bytes = sdk::encode(notice);
  const auto end = deadline::clock::now() + timeout;
  // One thread for each member, so that one that is down delays no other.
  std::map<server_id, std::future<bool>> deliveries;
  for (const auto& [member, addresses] : members)
    deliveries[member] = std::async(std::launch::async, delivery{*this, member, bytes, end});
  std::vector<server_id> reached;
  for (auto& [member, outcome] : deliveries)
    if (outcome.get()) reached.push_back(member);
  return reached;
}

}  // namespace troupe::peer
