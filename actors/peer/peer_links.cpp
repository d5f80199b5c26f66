// The links of `peer.tcp`: how they come up, deliver and end.
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/peer/peer_actor.hpp"

namespace troupe::peer {

namespace log = sdk::log;

namespace {

std::string host_of(const link_stream& stream) {
  return stream.address.substr(0, stream.address.rfind(':'));
}

}  // namespace

const char* name_of(channel on) noexcept {
  switch (on) {
  case channel::election:
    return "election";
  case channel::broadcast:
    return "broadcast";
  case channel::recipes:
    return "recipes";
  }
  return "unknown";
}

hello peer_actor::own_hello() {
  return hello_of(identity_, ports_.entropy.secret(nonce_bytes));
}

link_stream& peer_actor::add_stream(kj::Own<kj::AsyncIoStream> socket, side end, hello first,
                                    std::uint64_t attempt,
                                    const std::optional<sdk::address>& other_end) {
  const auto number = ++last_number_;
  auto state = std::make_unique<connection>(number, identity_, static_cast<gate&>(*this), limits_,
                                            end, std::move(first), now());
  auto untaken =
      std::make_shared<peer::intake>(number, most_untaken_bytes_, self<handle<peer::read_again>>());
  auto made = std::make_unique<link_stream>(ports_, kj::mv(socket), std::move(state),
                                            std::move(untaken), static_cast<stream_owner&>(*this));
  made->dial = attempt;
  if (other_end) {
    made->address = sdk::to_string(*other_end);
    made->is_remote = !sdk::is_loopback(*other_end) && !other_end->host.starts_with("::ffff:127.");
  }
  auto& stream = *streams_.emplace(number, std::move(made)).first->second;
  mark(stream);
  return stream;
}

/// The port stays open after a reload that has removed both the last remote member and the secret.
void peer_actor::review_protection(link_stream& stream) {
  if (stream.is_remote && !may_leave_loopback())
    stream.state().close(formatted("the other end is beyond loopback; {}", protection_advice));
  stream.state().review_secret();
  changed(stream);
}

peer_actor::route* peer_actor::find(server_id server, channel on) {
  const auto found = routes_.find({server, on});
  return found == routes_.end() ? nullptr : &found->second;
}

bool peer_actor::is_used(channel on) const {
  return !stopping_ && !identity_.affiliation.pending && guard_.verdict().allows() &&
         !duplicates_.has_withdrawn() && clients_[static_cast<std::size_t>(on)];
}

admission peer_actor::admission_of(const hello& greeting) const {
  return duplicates_.judge(greeting.from, greeting.instance);
}

bool peer_actor::has_preferred_link(const hello& greeting) const {
  const auto found = routes_.find({greeting.from, greeting.channel});
  if (found == routes_.end() || found->second.link == nullptr) return false;
  const auto& link = found->second.link->state();
  return link.instance() == greeting.instance && link.is_dialed_by_higher_id();
}

void peer_actor::mark(link_stream& stream) {
  if (!std::exchange(stream.marked, true)) marked_.push_back(stream.state().number());
  schedule_turn();
}

void peer_actor::changed(link_stream& stream) {
  auto& state = stream.state();
  if (state.was_up() && !std::exchange(stream.told_up, true)) link_is_up(stream);
  const auto counts = state.take_counts();
  counted_.messages_in += counts.messages_in;
  counted_.messages_out += counts.messages_out;
  counted_.bytes_in += counts.bytes_in;
  counted_.bytes_out += counts.bytes_out;
  deliver(stream);
  for (const auto second : state.take_pongs())
    duplicates_.answered(state.server(), second);
  if (!stream.told_gone) reports_.deliver(state);
  if (state.where() >= connection::phase::closing && !std::exchange(stream.told_gone, true)) {
    link_has_ended(stream);
  }
  if (stream.has_work()) mark(stream);
}

void peer_actor::deliver(link_stream& stream) {
  auto messages = stream.state().take_messages();
  if (messages.empty() || stream.told_gone) return;
  std::size_t bytes = 0;
  for (const auto& one : messages)
    bytes += one.size();
  const auto& state = stream.state();
  clients_[static_cast<std::size_t>(state.on())].send(role::peer::received{
      state.server(), state.number(), std::move(messages), stream.intake().deliver(bytes)});
}

void peer_actor::end_link(link_stream& stream, std::string why) {
  stream.state().close(std::move(why));
  changed(stream);
}

void peer_actor::link_is_up(link_stream& stream) {
  const auto& state = stream.state();
  const auto server = state.server();
  auto& to = *find(server, state.on());
  if (to.link) end_link(*to.link, "a new connection replaced the link");
  duplicates_.linked(server, state.instance());
  to.link = &stream;
  unlisted_by_.reset();
  to.up_since = now();
  log::info("peer_link_up", {{"component", component_},
                             {"server", server.value},
                             {"channel", name_of(state.on())},
                             {"link", state.number()},
                             {"address", stream.address}});
  clients_[static_cast<std::size_t>(state.on())].send(
      role::peer::link_up{.peer = server,
                          .link = state.number(),
                          .takes_tails = true,
                          .level = state.other().level});
  reports_.link_up(state);
  // Where one channel gets through, the others do as well.
  dial_now(server);
  send_stored_fault(server);
  // Until its broadcast starts, a server calls itself empty on the other channels.
  const auto& history = state.other().history;
  if (state.on() == channel::broadcast || !history.empty) {
    guard_.survey().record({{server, evidence::contact::linked, history}, state.instance()});
    review_history();
  }
  // The verdict may have changed during the handshake.
  if (!guard_.verdict().allows())
    end_link(stream, "the check of the members' histories is pending or has failed");
  if (duplicates_.has_withdrawn()) end_link(stream, "another server has this server's id");
}

void peer_actor::probe_has_ended(link_stream& stream) {
  const auto& state = stream.state();
  if (state.has_passed_fault() && state.end() == side::dialed) faults_.delivered(state.server());
  if (state.carries_fault() && state.end() == side::accepted) {
    if (state.has_passed_fault()) return faults_.receive(state.server(), state.other().fault);
    if (state.refused()) log_refusal(stream, *state.refused());
    return;
  }
  member_survey::sighting seen{state.finding(), state.instance()};
  seen.member.authenticated =
      seen.member.authenticated && (state.has_proven_secret() || listener_.tls().is_mutual());
  if (state.end() == side::dialed) return probe_ended(probes_.at(state.server()), seen);
  if (!seen.member.history) return;
  duplicates_.saw(state.server(), state.instance(), host_of(stream), now());
  guard_.survey().record_visit(seen, now());
  review_history_soon();
  dial_now(seen.member.server);
}

void peer_actor::note_duplicate(const link_stream& stream, const handshake::failure& why) {
  const auto& state = stream.state();
  if (why.verdict != admission::admitted)
    duplicates_.saw(state.server(), state.instance(), host_of(stream), now());
  if (why.verdict == admission::waiting) {
    for (const auto on : role::peer::all_channels) {
      auto* const link = find(state.server(), on)->link;
      if (link == nullptr) continue;
      link->state().send_ping(state.instance(), now());
      changed(*link);
    }
  }
  if (why.is_duplicate) duplicates_.rejected(now());
  if (why.is_proven_duplicate) duplicates_.refused();
  if (!duplicates_.has_withdrawn() || !withdrawal_.empty()) return;
  withdrawal_ = why.why;
  log::error("duplicate_id", {{"component", component_}, {"reason", withdrawal_}});
  for (const auto& [number, other] : streams_)
    if (other->state().was_up()) end_link(*other, "another server has this server's id");
  on_withheld_[static_cast<std::size_t>(channel::election)].send(withheld_on(channel::election));
}

void peer_actor::note_lost_link(server_id server) {
  for (const auto on : role::peer::all_channels) {
    if (find(server, on)->link != nullptr) return;
  }
  duplicates_.unlinked(server);
  // A verdict that ends the links must not lose its evidence with them.
  guard_.survey().unlink(server, !guard_.verdict().allows());
  probes_.at(server).probed_at = now();
  faults_.forget(server);
  review_history_soon();
}

void peer_actor::link_has_ended(link_stream& stream) {
  const auto& state = stream.state();
  if (state.is_probe()) return probe_has_ended(stream);
  auto* const to = find(state.server(), state.on());
  if (state.refused()) log_refusal(stream, *state.refused());
  if (state.refused()) note_duplicate(stream, *state.refused());
  if (state.refused() && state.refused()->is_unlisted && !unlisted_by_)
    unlisted_by_ = state.server();
  if (!state.refused() && !stream.told_up && !stopping_) log_link_failure(stream);
  if (stream.told_up) {
    ++counted_.links_lost;
    log::info("peer_link_down", {{"component", component_},
                                 {"server", state.server().value},
                                 {"channel", name_of(state.on())},
                                 {"link", state.number()},
                                 {"reason", state.why()}});
    clients_[static_cast<std::size_t>(state.on())].send(
        role::peer::link_down{state.server(), state.number(), state.why()});
    if (to->link == &stream) to->link = nullptr;
    reports_.link_down(state);
    // A link that ends as soon as it is up is not dialed again at once.
    if (now() - to->up_since >= dial_retry_) to->pause.succeeded();
    note_lost_link(state.server());
  }
  if (to == nullptr) return;
  const bool is_own_attempt = stream.dial != 0 && to->dial == stream.dial;
  if (is_own_attempt) to->dial = 0;
  if ((is_own_attempt || stream.told_up) && to->dial == 0) dial_later(*to);
}

/// The connection ended or stalled before either end had objected to the other.
void peer_actor::log_link_failure(const link_stream& stream) {
  const auto& state = stream.state();
  const auto left_out = failed_links_.take(now());
  if (!left_out) return;
  log::info("peer_link_failed", {{"component", component_},
                                 {"server", state.server().value},
                                 {"address", stream.address},
                                 {"reason", state.why()},
                                 {"left_out", *left_out}});
}

void peer_actor::log_refusal(const link_stream& stream, const handshake::failure& why) {
  const auto server = stream.state().server();
  if (!why.worth_a_line || stopping_) {
    log::debug("peer_refused",
               {{"component", component_}, {"server", server.value}, {"reason", why.why}});
    return;
  }
  ++counted_.refusals;
  auto& budget = identity_.members.contains(server) ? refusals_ : strangers_;
  const auto left_out = budget.take(now());
  if (!left_out) return;
  log::warning(why.by_other_end ? "peer_refused_this_server" : "peer_refused",
               {{"component", component_},
                {"server", server.value},
                {"channel", name_of(stream.state().on())},
                {"address", stream.address},
                {"reason", why.why},
                {"left_out", *left_out}});
}

}  // namespace troupe::peer
