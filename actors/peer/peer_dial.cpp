// How `peer.tcp` dials links, and probes members that have no link.
#include <utility>

#include <kj/debug.h>

#include <troupe/sdk/log.hpp>

#include "actors/peer/peer_actor.hpp"

namespace troupe::peer {

namespace log = sdk::log;

bool peer_actor::may_dial(const route& to) const {
  return started_ && !stopping_ && !to.link && is_used(to.on) &&
         identity_.members.contains(to.server);
}

void peer_actor::dial_all(channel on) {
  for (auto& [key, one] : routes_) {
    if (one.on == on) dial_soon(one);
  }
}

/// Ends the pauses between the attempts to reach a server that has just shown that it runs.
void peer_actor::dial_now(server_id server) {
  for (const auto on : role::peer::all_channels) {
    auto* const to = find(server, on);
    if (to != nullptr) dial_soon(*to);
  }
}

void peer_actor::dial_soon(route& to) {
  if (!may_dial(to) || to.dial != 0) return;
  if (to.server < identity_.self) return dial(to);
  if (!to.timer) dial_later(to);
}

void peer_actor::dial_later(route& to) {
  to.timer.reset();
  if (!may_dial(to)) return;
  std::swap(to.address, to.other_address);
  // The lower id leaves the first attempt to the higher one, so that connections rarely cross.
  const nanoseconds pause =
      to.server < identity_.self ? to.pause.next(ports_.entropy.number()) : dial_retry_ / 2;
  to.timer = ports_.timers.after(pause, [this, &to] {
    to.timer.reset();
    if (may_dial(to) && to.dial == 0) dial(to);
  });
}

void peer_actor::dial(route& to) {
  const auto attempt = ++last_number_;
  to.dial = attempt;
  to.timer.reset();
  // A name may have another address than the last time, so it is resolved at every attempt.
  const auto text = sdk::to_string(to.address);
  to.resolving = true;
  const auto resolve = [&]() -> kj::Promise<kj::Own<kj::NetworkAddress>> {
    if (may_reach(to.address)) return ports_.network.parseAddress(text.c_str());
    return kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                         kj::str("this server makes no link beyond loopback without protection; ",
                                 protection_advice)};
  };
  to.dialing = kj::evalNow(resolve)
                   .attach(kj::defer([&to] { to.resolving = false; }))
                   .then([this, &to, attempt](kj::Own<kj::NetworkAddress>&& address) {
                     if (stopping_)
                       kj::throwFatalException(
                           KJ_EXCEPTION(DISCONNECTED, "this server is stopping"));
                     // Resolving has a bound of its own, and a thread that cannot be stopped;
                     // connecting has the bound of greetings.
                     to.timer = ports_.timers.after(limits_.periods.silence, [this, &to, attempt] {
                       to.dialing = nullptr;
                       dial_failed(to, attempt,
                                   "connecting took longer than the option `silence` allows; check "
                                   "the address and the firewall");
                     });
                     return listener_.connect(kj::mv(address), to.address.host);
                   })
                   .then([this, &to, attempt](kj::Own<kj::AsyncIoStream>&& socket) {
                     dialed(to, attempt, kj::mv(socket));
                   })
                   .eagerlyEvaluate([this, &to, attempt](kj::Exception&& error) {
                     dial_failed(to, attempt, error.getDescription().cStr());
                   });
}

void peer_actor::dialed(route& to, std::uint64_t attempt, kj::Own<kj::AsyncIoStream> socket) {
  to.timer.reset();
  if (identity_.affiliation.pending || !identity_.members.contains(to.server)) {
    to.dial = 0;  // The hello must name the ensemble. The affiliation starts the next attempt.
    return;
  }
  if (to.link != nullptr) {
    to.dial = 0;  // The other server has dialed meanwhile. The end of that link starts an attempt.
    return;
  }
  auto first = own_hello();
  first.to = to.server;
  first.channel = to.on;
  first.probe = to.is_probe;
  first.fault = to.fault;
  review_protection(
      add_stream(kj::mv(socket), side::dialed, std::move(first), attempt, to.address));
}

void peer_actor::dial_failed(route& to, std::uint64_t attempt, const std::string& why) {
  if (to.dial != attempt) return;
  to.dial = 0;
  if (stopping_) return;
  // A server that withholds its links only probes, so the log must explain a forbidden probe too.
  const bool is_reported = !to.is_probe || !may_reach(to.address);
  if (const auto left_out = is_reported ? failed_dials_.take(now()) : std::nullopt) {
    log::info("peer_not_reached", {{"component", component_},
                                   {"server", to.server.value},
                                   {"address", sdk::to_string(to.address)},
                                   {"reason", why},
                                   {"left_out", *left_out}});
  }
  if (to.is_probe) return probe_ended(to, {{to.server, evidence::contact::unreachable, {}}});
  ++counted_.dials_failed;
  dial_later(to);
}

void peer_actor::probe_members() {
  if (!started_ || stopping_ || !identity_.knows_history) return;
  auto interval = limits_.periods.silence;
  // A server that does not list this one may be about to found a second ensemble.
  if (identity_.affiliation.founder || unlisted_by_ || !guard_.verdict().allows() ||
      duplicates_.has_withdrawn())
    interval = dial_retry_;
  if (guard_.verdict().action == history_action::delay) interval = nanoseconds{0};
  for (auto& [server, probe] : probes_) {
    if (probe.dial == 0 && now() - probe.probed_at >= interval &&
        identity_.members.contains(server) && !guard_.survey().is_linked(server))
      dial(probe);
    if (guard_.survey().is_linked(server)) send_stored_fault(server);
  }
}

void peer_actor::send_stored_fault(server_id server) {
  auto& probe = probes_.at(server);
  if (stopping_ || probe.dial != 0) return;
  if (auto notice = faults_.next_for(server)) {
    probe.fault = *std::move(notice);
    dial(probe);
  }
}

void peer_actor::update_courier() {
  if (!started_ || stopping_) return;
  fault_courier courier{identity_, {}, listener_.tls().mode, listener_.tls_context()};
  courier_context_ = courier.tls_context;
  if (courier.tls_mode != sdk::tls_mode::off && !courier.tls_context) return;
  for (const auto& [server, probe] : probes_) {
    if (!identity_.members.contains(server)) continue;
    courier.members[server] = {probe.address};
    if (probe.other_address != probe.address)
      courier.members[server].push_back(probe.other_address);
    std::erase_if(courier.members[server], [this](const auto& at) { return !may_reach(at); });
  }
  faults_.set_courier(std::move(courier));
}

void peer_actor::probe_ended(route& to, const member_survey::sighting& seen) {
  to.dial = 0;
  to.probed_at = now();
  to.timer.reset();
  if (seen.member.contact == evidence::contact::unreachable)
    std::swap(to.address, to.other_address);
  if (!std::exchange(to.fault, {}).empty()) return;  // The member's link tells its history.
  guard_.survey().record(seen);
  review_history_soon();
}

}  // namespace troupe::peer
