// How connections come in.
#include <utility>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

#include "actors/gateway/rpc/gateway_actor.hpp"

namespace troupe::rpc {

namespace log = sdk::log;

void gateway_actor::listen() {
  listener_.start({
      .ready = [this] { report_ready(); },
      .failed =
          [this](std::string reason) {
            self<handle<listening_failed>>().send(listening_failed{std::move(reason)});
          },
      .accepted = [this](sdk::accepted_connection incoming) { accepted(kj::mv(incoming)); },
      .accept_failed = [this] { ++counters_.accepts_failed; },
      .handshake_failed =
          [this](const sdk::peer_name& peer) {
            if (audit_) audit_->handshake_failed(audit_protocol::native, peer.address);
          },
      .revocations_loaded =
          [this](tls::certificate_set revoked) {
            tree_.send(role::tree::set_revoked_certificates{number_, std::move(revoked)});
          },
  });
}

/// The limit that a connection is over, by name and value; nothing if it is taken.
std::optional<std::string> gateway_actor::refuses(const std::string& address,
                                                  const kj::AsyncIoStream& socket) const {
  if (max_connections_ != 0 && links_.size() >= max_connections_)
    return "max_connections is " + std::to_string(max_connections_);
  const auto held = per_address_.find(address);
  if (max_connections_per_address_ != 0 && held != per_address_.end() &&
      held->second >= max_connections_per_address_) {
    return "max_connections_per_address is " + std::to_string(max_connections_per_address_);
  }
  if (sdk::is_among_last_files(socket, file_limit_)) {
    return "the limit of open files is " + std::to_string(file_limit_) + ", and " +
           std::to_string(sdk::reserved_files(file_limit_)) +
           " are reserved for the server's own use; LimitNOFILE or `ulimit -n` sets the limit";
  }
  return std::nullopt;
}

void gateway_actor::accepted(sdk::accepted_connection incoming) {
  auto& socket = incoming.stream;
  const auto& peer = incoming.peer;
  const auto name = sdk::to_string(sdk::address{peer.address, peer.port});
  if (const auto over = refuses(peer.address, *socket)) {
    ++counters_.refused;
    // A flood of clients is one event.
    if (const auto left_out = refusals_.take(ports_.clock.now())) {
      log::warning("connection_refused", {{"component", component_},
                                          {"peer", name},
                                          {"limit", *over},
                                          {"left_out", *left_out},
                                          {"refused_total", counters_.refused},
                                          {"do", "close unused clients, or raise the limit"}});
    }
    return;
  }
  const auto number = next_link_++;
  ++per_address_[peer.address];
  link_peer client{number, name, peer.address, incoming.subject(), incoming.certificate_ids()};
  if (audit_) audit_->certificate(audit_protocol::native, peer.address, client.certificate_subject);
  listener_.on_revocation(incoming, [this, number] {
    if (const auto found = links_.find(number); found != links_.end())
      found->second->end(std::string{sdk::certificate_revoked} + "; issue a new one", true);
  });
  auto made = new_link(ports_, kj::mv(socket), std::move(client), desk_, recipes_,
                       limits_, static_cast<link_owner&>(*this));
  if (leader_wait_.current() != sdk::leader_wait::stage::patient) ask_why_not_serving();
  link_changed(*made);
  links_.emplace(number, std::move(made));
  start_ticking();
}

/// Tells the ends of floods, of which only the beginnings were logged.
void gateway_actor::tell_left_out() {
  const auto now = ports_.clock.now();
  const auto tell = [&](sdk::log_budget& budget, const char* event) {
    if (const auto left_out = budget.take_left_out(now))
      log::warning(event, {{"component", component_}, {"left_out", *left_out},
                           {"reason", "repeats of this event were not logged"},
                           {"do", "see the earlier lines of this event"}});
  };
  tell(refusals_, "connection_refused");
  tell(closings_, "connection_closed");
}

}  // namespace troupe::rpc
