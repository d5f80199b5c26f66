#include "actors/peer/peer_actor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/reconfigure.hpp>

#include "actors/peer/secret_file.hpp"
#include "actors/peer/settings.hpp"

namespace troupe::peer {

namespace {

/// The tree lets no transaction into the history that is half as long, and frames are read as they
/// arrive, so this protects only from what no server sends. The same on all members.
constexpr std::size_t most_message_bytes = std::size_t{256} << 20;
/// How long a stop waits for names that are being resolved.
constexpr std::chrono::milliseconds longest_farewell{500};

identity identity_of(const sdk::component_context& context) {
  identity own;
  own.self = context.deployment.server;
  if (context.options.has("secret")) own.secret = context.options.text("secret");
  own.trusts_network = context.options.boolean("trusted_network");
  own.instance = context.ports.entropy.number();
  return own;
}

link_limits limits_of(const sdk::option_values& options) {
  return {most_message_bytes,
          options.bytes("max_unsent_bytes"),
          {options.duration("keep_alive"), options.duration("silence")}};
}

std::vector<std::pair<server_id, std::string>> addresses_of(const sdk::option_values& options) {
  std::vector<std::pair<server_id, std::string>> all;
  for (const auto& [id, where] : options.addresses("members"))
    all.emplace_back(server_id{static_cast<std::uint32_t>(id)}, sdk::to_string(where));
  return all;
}

std::string text_or_empty(const sdk::option_values& options, const char* name) {
  return options.has(name) ? options.text(name) : std::string{};
}

}  // namespace

peer_actor::peer_actor(caf::actor_config& config, sdk::reactor_unit& home,
                       sdk::component_context& context, network on)
    : sdk::pinned_actor(config, home, context.number, context.supervisor), ports_(context.ports),
      component_(context.name), network_(on),
      listen_(listen_address(context.options, context.deployment.server)),
      secret_file_(text_or_empty(context.options, "secret_file")),
      next_secret_file_(text_or_empty(context.options, "next_secret_file")),
      dial_retry_(context.options.duration("dial_retry")),
      most_untaken_bytes_(context.options.bytes("max_untaken_bytes")),
      file_members_{context.deployment.server, voters_of(context.options),
                    observers_of(context.options), addresses_of(context.options),
                    member_list_of(context.options)},
      membership_(file_members_),
      limits_(limits_of(context.options)), identity_(identity_of(context)),
      // Links are slower than one a nanosecond, so a component that is made anew in the same
      // process never gives a number that its predecessor gave.
      last_number_(static_cast<std::uint64_t>(ports_.clock.now().since_start.count()) + 1),
      metrics_(context.metrics), guard_(ports_, *context.metrics),
      reports_(role::members::actor{context.overview.pointer()}),
      faults_(context.deployment.faults),
      listener_(context, {.protocol = "peer",
                          .where = listen_,
                          .handshake_timeout = limits_.periods.silence,
                          .all_addresses =
                              !context.options.has("listen") && listen_.host == "::",
                          .member_host = own_host(context.options, context.deployment.server)}) {
  set_routes(membership_.list);
  faults_.limit_stalls((limits_.periods.silence - limits_.periods.keep_alive) / 3);
}

/// The route to a former member stays, unused: a name may still be being resolved for it.
void peer_actor::set_routes(const member_list& members) {
  identity_.members.clear();
  for (const auto& [server, entry] : members.members) {
    identity_.members.insert(server);
    if (server == identity_.self) continue;
    const auto& file = file_members_.list.members;
    const auto& in_file = file.contains(server) ? file.at(server) : entry;
    const auto aim = [&, server = server, &entry = entry](route& made, channel on) {
      made.server = server;
      made.on = on;
      made.address = {entry.host, entry.port};
      made.other_address = {in_file.host, in_file.port};
    };
    for (const auto on : role::peer::all_channels)
      aim(routes_.emplace(std::pair{server, on}, dial_retry_).first->second, on);
    const auto [probe, is_new] = probes_.emplace(server, dial_retry_);
    aim(probe->second, channel::broadcast);
    probe->second.is_probe = true;
    if (is_new) probe->second.probed_at = now();
  }
  guard_.survey().set_members(identity_.self, identity_.members);
  reports_.set_members(identity_.self, identity_.members);
}

void peer_actor::change_members(const role::peer::membership& members) {
  membership_ = members;
  set_routes(members.list);
  update_courier();
  for (const auto& [number, stream] : streams_) {
    const auto server = stream->state().server();
    if (stream->state().is_probe()) continue;
    if (server != server_id{} && !identity_.members.contains(server))
      end_link(*stream, "the other server is not a member");
  }
  for (const auto on : role::peer::all_channels) {
    const auto& client = clients_[static_cast<std::size_t>(on)];
    if (client && on != channel::broadcast) client.send(membership_);
    dial_all(on);
  }
  review_history();
  review_exclusion();
}

caf::behavior peer_actor::make_behavior() {
  return handlers<role::component::actor, role::peer::actor, role::members::carrier,
                  role::clients::carrier>(
      [this](const turn_due&) { take_turn(); }, [this](const role::peer::send& m) { send(m); },
      [this](const peer::read_again& m) { read_again(m.link); },
      [this](const role::peer::attach& m) { attach(m); },
      [this](const role::members::send& m) { send_report(m); },
      [this](const role::clients::send& m) { send_clients(m); },
      [this](const sdk::reconfigure& m) { reload_secrets(m.options); },
      [this](const listening_failed& m) { fail(m.reason); },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) { stop(); },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

void peer_actor::on_exit() {
  timer_.reset();
  routes_.clear();
  probes_.clear();
  on_withheld_ = {};
  reports_.close();
  streams_.clear();
  listener_.stop();
  clients_ = {};
}

// ---------------------------------------------------------------- life

void peer_actor::start() {
  started_ = true;
  read_secret("secret_file", secret_file_, identity_.secret);
  read_secret("next_secret_file", next_secret_file_, identity_.next_secret);
  if (stopping_) return;
  reports_.start(self<role::members::carrier>());
  listen();
  update_courier();
  start_ticking();
  for (const auto on : role::peer::all_channels)
    dial_all(on);
}

bool peer_actor::authenticates() const {
  return identity_.demands_secret() || listener_.tls().is_mutual();
}

bool peer_actor::may_leave_loopback() const {
  return authenticates() || identity_.trusts_network || network_ == network::simulated;
}

void peer_actor::read_secret(const std::string& option, const std::string& file,
                             std::string& into) {
  if (file.empty() || stopping_) return;
  const auto give_up = [&](const std::string& why) {
    stopping_ = true;
    fail(formatted("{} cannot read its secret from {}: {}. Put the secret into that file and make "
                   "it readable, or change the option `{}`.",
                   component_, ports_.disk.full_path(file), why, option));
  };
  auto opened = ports_.disk.open(file, sdk::disk::mode::read);
  if (!opened) return give_up(opened.error().message);
  std::vector<std::byte> bytes(max_secret_file_bytes + 1);
  const auto got = (*opened)->read_at(0, bytes);
  if (!got) return give_up(got.error().message);
  auto secret = parse_secret({reinterpret_cast<const char*>(bytes.data()), *got});
  if (!secret) return give_up(secret.error().message);
  into = *std::move(secret);
}

/// A link that has proven an earlier secret stays, because closing it would cause an election.
void peer_actor::reload_secrets(const sdk::option_values& options) {
  identity_.secret = options.has("secret")
                         ? options.text("secret")
                         : reloaded_secret(options, "secret_file", identity_.secret);
  identity_.next_secret = reloaded_secret(options, "next_secret_file", identity_.next_secret);
  identity_.trusts_network = options.boolean("trusted_network");
  for (const auto& [number, stream] : streams_)
    review_protection(*stream);
  update_courier();
}

void peer_actor::stop() {
  if (std::exchange(stopping_, true)) return;
  stopped_at_ = now();
  const auto cancel_dials = [](auto& routes) {
    for (auto& [key, one] : routes) {
      one.timer.reset();
      if (!one.resolving) one.dialing = nullptr;
    }
  };
  cancel_dials(routes_);
  cancel_dials(probes_);
  listener_.stop();
  for (const auto& [number, stream] : streams_)
    end_link(*stream, "this server is stopping");
  schedule_turn();
}

bool peer_actor::may_finish() const {
  if (!stopping_ || !streams_.empty()) return false;
  // Whoever resolves a name complains when there is nobody left to be told.
  const auto resolves = [](const auto& one) { return one.second.resolving; };
  const bool resolving =
      std::ranges::any_of(routes_, resolves) || std::ranges::any_of(probes_, resolves);
  return !resolving || now() - stopped_at_ >= longest_farewell;
}

// ---------------------------------------------------------------- messages

void peer_actor::affiliate(const role::peer::affiliation& own) {
  identity_.affiliation = own;
  update_courier();
  const bool knew_history = std::exchange(identity_.knows_history, !own.pending);
  for (const auto& [number, stream] : streams_) {
    if (own.pending) end_link(*stream, "this server is still reading its history");
    if (stream->state().is_probe()) continue;
    auto verdict =
        judge_history(evidence::link{own.history(), stream->state().other().history, true});
    if (!verdict.allows()) end_link(*stream, std::move(verdict.reason));
  }
  review_history();
  if (!knew_history) {
    // A server with an outdated history should learn of that before it wins an election.
    for (auto& [server, probe] : probes_)
      probe.probed_at = now() - limits_.periods.silence;
    probe_members();
  }
  for (const auto on : role::peer::all_channels)
    dial_all(on);
}

void peer_actor::review_history_soon() {
  review_due_ = true;
  schedule_turn();
}

void peer_actor::review_history() {
  if (!identity_.knows_history || stopping_) return;
  const bool was_allowed = guard_.verdict().allows();
  if (!guard_.review(identity_.self, identity_.affiliation.history(), membership_.observers))
    return;
  const auto verdict = guard_.verdict();
  for (const auto on : role::peer::all_channels)
    on_withheld_[static_cast<std::size_t>(on)].send(withheld_on(on));
  if (verdict.allows()) {
    if (was_allowed) return;
    for (const auto on : role::peer::all_channels)
      dial_all(on);
    return;
  }
  for (const auto& [number, stream] : streams_) {
    if (stream->state().was_up())
      end_link(*stream, "the check of the members' histories is pending or has failed");
  }
  if (verdict.action == history_action::refuse) return fail(verdict.reason);
  if (was_allowed) probe_members();
}

/// A server that was removed in its absence has only the refusals of the members as evidence.
void peer_actor::review_exclusion() {
  const auto own = identity_.self;
  std::string reason;
  if (!membership_.voters.is_voter(own) && std::ranges::count(membership_.observers, own) == 0) {
    reason = "this server was removed from the ensemble";
  } else if (unlisted_by_ && links_up() == 0) {
    reason = formatted("server {} does not list this server as a member, so it was probably "
                       "removed from the ensemble, or has not been added yet",
                       unlisted_by_->value);
  }
  if (std::exchange(exclusion_, reason) == reason) return;
  on_withheld_[static_cast<std::size_t>(channel::election)].send(withheld_on(channel::election));
}

/// The broadcast takes any reason for a doubt about its history, so it gets no exclusion.
role::peer::links_withheld peer_actor::withheld_on(channel on) const {
  if (!guard_.verdict().allows()) return {guard_.verdict().reason};
  if (on != channel::election) return {};
  return {withdrawal_.empty() ? exclusion_ : withdrawal_};
}

void peer_actor::attach(const role::peer::attach& m) {
  if (m.members) change_members(*m.members);
  if (m.affiliation) affiliate(*m.affiliation);
  if (m.on_withheld) {
    on_withheld_[static_cast<std::size_t>(m.channel)] = m.on_withheld;
    if (auto withheld = withheld_on(m.channel); !withheld.reason.empty())
      m.on_withheld.send(std::move(withheld));
  }
  auto& client = clients_[static_cast<std::size_t>(m.channel)];
  if (stopping_ || (client && client.pointer() == m.client.pointer())) return;
  for (const auto& [number, stream] : streams_) {
    if (stream->state().on() == m.channel)
      end_link(*stream, "the component that uses this channel has started or restarted");
  }
  client = m.client;
  client.send(m.channel == channel::broadcast ? file_members_ : membership_);
  dial_all(m.channel);
}

void peer_actor::send(const role::peer::send& m) {
  auto* const to = find(m.to, m.channel);
  if (!to || !to->link || to->link->state().number() != m.link) return;
  auto& stream = *to->link;
  if (m.is_urgent)
    stream.state().send_urgent(m.messages, now());
  else
    stream.state().send(m.messages, now(), m.tails);
  changed(stream);
}

void peer_actor::send_report(const role::members::send& m) {
  auto* const to = find(m.to, report_relay::carrying_channel);
  if (!to || !to->link) return;
  to->link->state().send_report(m.report);
  changed(*to->link);
}

void peer_actor::send_clients(const role::clients::send& m) {
  auto* const to = find(m.to, report_relay::carrying_channel);
  if (!to || !to->link) return;
  to->link->state().send_clients(m.message);
  changed(*to->link);
}

void peer_actor::read_again(std::uint64_t link) {
  const auto found = streams_.find(link);
  if (found != streams_.end()) mark(*found->second);
}

void peer_actor::schedule_turn() {
  if (!std::exchange(turn_scheduled_, true)) self<handle<turn_due>>().send(turn_due{});
}

void peer_actor::take_turn() {
  turn_scheduled_ = false;
  if (std::exchange(review_due_, false)) review_history();
  for (const auto number : std::exchange(marked_, {})) {
    const auto found = streams_.find(number);
    if (found == streams_.end()) continue;
    auto& stream = *found->second;
    stream.marked = false;
    stream.advance();
    changed(stream);
    if (!stream.done()) continue;
    streams_.erase(number);
  }
  if (may_finish()) finish();
}

void peer_actor::start_ticking() {
  timer_ = ports_.timers.after(limits_.periods.keep_alive / 2, [this] { tick(); });
}

void peer_actor::tick() {
  timer_.reset();
  for (const auto& [number, stream] : streams_)
    stream->tick(now());
  for (const auto& [key, to] : routes_)
    if (to.link && now() - to.up_since > limits_.periods.silence) duplicates_.establish();
  if (guard_.survey().forget_visitors(now() - 3 * limits_.periods.silence)) review_history();
  guard_.log_alarm();
  review_exclusion();
  if (listener_.tls_context() != courier_context_) update_courier();
  probe_members();
  if (stopping_) schedule_turn();
  start_ticking();
}

// ---------------------------------------------------------------- status

std::size_t peer_actor::links_up() const {
  return static_cast<std::size_t>(std::count_if(
      routes_.begin(), routes_.end(), [](const auto& one) { return one.second.link != nullptr; }));
}

std::string peer_actor::members_without_secret() const {
  std::set<server_id> servers;
  for (const auto& [key, to] : routes_)
    if (to.link && !to.link->state().has_proven_secret()) servers.insert(to.server);
  return joined(servers, ", ", &server_id::value);
}

void peer_actor::report_status(std::uint64_t token) {
  std::size_t unsent = 0, untaken = 0;
  for (const auto& [number, stream] : streams_) {
    unsent += stream->state().unsent_bytes();
    untaken += stream->intake().untaken();
  }
  metrics_.publish(counted_, links_up(), unsent, untaken);
  std::vector<std::string> linked;
  for (const auto& [key, one] : routes_)
    if (one.link) linked.push_back(formatted("{} {}", one.server.value, name_of(one.on)));
  const auto links = joined(linked, ", ");
  role::component::status_report report{
      token,
      number_,
      {{"listen", sdk::to_string({listener_.bound().host, listen_.port})},
       {"port", std::to_string(listener_.bound().port)},
       {"members", std::to_string(identity_.members.size())},
       {"voters", std::to_string(membership_.voters.voters().size())},
       {"authenticated", authenticates() ? "true" : "false"},
       {"links_up", std::to_string(links_up())},
       {"links", links},
       {"links_lost", std::to_string(counted_.links_lost)},
       {"messages_received", std::to_string(counted_.messages_in)},
       {"messages_sent", std::to_string(counted_.messages_out)},
       {"bytes_received", std::to_string(counted_.bytes_in)},
       {"bytes_sent", std::to_string(counted_.bytes_out)},
       {"unsent_bytes", std::to_string(unsent)},
       {"untaken_bytes", std::to_string(untaken)},
       {"refusals", std::to_string(counted_.refusals)},
       {"dials_failed", std::to_string(counted_.dials_failed)},
       {"accepts_failed", std::to_string(counted_.accepts_failed)}}};
  if (!authenticates() && !sdk::is_loopback(listen_))
    report.facts.emplace_back("open_port", sdk::to_string(listen_));
  if (auto ids = members_without_secret(); !identity_.secret.empty() && !ids.empty())
    report.facts.emplace_back("members_without_secret", std::move(ids));
  for (const auto& [server, reason] : guard_.survey().waiting())
    report.facts.emplace_back("member_waiting:" + std::to_string(server.value), reason);
  for (const auto& [server, host] : duplicates_.current(now()))
    report.facts.emplace_back("duplicate_id:" + std::to_string(server.value), host);
  if (!exclusion_.empty()) report.facts.emplace_back("not_a_member", exclusion_);
  if (guard_.has_alarm()) report.facts.emplace_back("alarm", guard_.verdict().reason);
  report.facts = listener_.with_tls_status(std::move(report.facts));
  supervisor_.send(std::move(report));
}

}  // namespace troupe::peer
