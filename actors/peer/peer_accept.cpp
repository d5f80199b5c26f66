// The listening port of `peer.tcp`.
#include <array>
#include <utility>

#include <arpa/inet.h>
#include <netinet/in.h>

#include "actors/peer/peer_actor.hpp"

namespace troupe::peer {

namespace {

/// Connections of which nobody knows yet whose they are; beyond, the oldest gives way.
constexpr std::size_t most_greetings = 256;

/// The address of the other end; nothing where connections have no addresses.
std::optional<sdk::address> address_of(kj::AsyncIoStream& socket) {
  sockaddr_storage raw{};
  kj::uint length = sizeof raw;
  const auto failure = kj::runCatchingExceptions(
      [&] { socket.getpeername(reinterpret_cast<sockaddr*>(&raw), &length); });
  if (failure != nullptr) return {};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (raw.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(raw);
    inet_ntop(AF_INET, &v4.sin_addr, text.data(), text.size());
    return sdk::address{text.data(), ntohs(v4.sin_port)};
  }
  if (raw.ss_family != AF_INET6) return {};
  const auto& v6 = reinterpret_cast<const sockaddr_in6&>(raw);
  inet_ntop(AF_INET6, &v6.sin6_addr, text.data(), text.size());
  return sdk::address{text.data(), ntohs(v6.sin6_port)};
}

}  // namespace

void peer_actor::listen() {
  listener_.start({
      .ready = [this] { report_ready(); },
      .failed =
          [this](std::string reason) {
            self<handle<listening_failed>>().send(listening_failed{std::move(reason)});
          },
      .accepted = [this](sdk::accepted_connection incoming) { accepted(kj::mv(incoming)); },
      .accept_failed = [this] { ++counted_.accepts_failed; },
  });
}

/// The members for whose host the connection's certificate is valid. Nothing if the options allow
/// a connection without a certificate, and this is one.
std::optional<std::set<server_id>>
peer_actor::certified_members(const sdk::accepted_connection& incoming) const {
  if (!incoming.session) return std::nullopt;
  const bool required = listener_.tls().client_certificates == tls::client_certificates::required;
  if (!required && incoming.subject().empty()) return std::nullopt;
  std::set<server_id> members;
  for (const auto& [key, to] : routes_) {
    for (const auto* address : {&to.address, &to.other_address})
      if (incoming.session->peer_matches(address->host)) members.insert(to.server);
  }
  return members;
}

void peer_actor::accepted(sdk::accepted_connection incoming) {
  const auto address = address_of(*incoming.stream);
  auto certified = certified_members(incoming);
  auto& stream = add_stream(kj::mv(incoming.stream), side::accepted, own_hello(), 0, address);
  if (certified) stream.state().restrict_to(std::move(*certified));
  review_protection(stream);
  bound_greetings();
}

void peer_actor::bound_greetings() {
  link_stream* oldest = nullptr;
  std::size_t greeting = 0;
  for (const auto& [number, stream] : streams_) {
    const auto& state = stream->state();
    if (state.end() != side::accepted || state.where() == connection::phase::up) continue;
    ++greeting;
    if (!oldest) oldest = stream.get();
  }
  if (greeting <= most_greetings) return;
  oldest->state().broken("too many handshakes are pending");
  changed(*oldest);
}

}  // namespace troupe::peer
