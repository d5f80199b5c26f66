#include "actors/gateway/zookeeper/gateway_actor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/login_options.hpp>
#include <troupe/sdk/reconfigure.hpp>
#include <troupe/sdk/sockets.hpp>

#include "actors/gateway/sessions/held_bytes.hpp"
#include "actors/gateway/zookeeper/machine_facts.hpp"

namespace troupe::zk {

namespace log = sdk::log;
using namespace std::chrono_literals;

namespace {

/// How long a stop waits for the answers to requests that were accepted. Less than the supervisor
/// waits for this component: where answers do not come, somebody else is stuck, not the gateway.
constexpr auto drain_time = 5s;
/// And how long for clients to take the last ones.
constexpr auto farewell_time = 7s;

/// ZooKeeper's version that clients may rely on, our own, and the date that several readers of the
/// text commands insist on. It is a constant, because equal sources shall give equal programs.
std::string full_version(const std::string& own) {
  return formatted("3.9.4-troupe-{}, built on 01/01/2026 00:00 GMT", own);
}

bool enables_cons(const std::vector<std::string>& words) {
  return std::ranges::count(words, "cons") + std::ranges::count(words, "*") > 0;
}

}  // namespace

gateway_actor::gateway_actor(caf::actor_config& config, sdk::reactor_unit& home,
                             sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")),
      tree_(context.wire<role::tree::actor>("tree")),
      sessions_(context.wire<role::session::actor>("session")), ports_(context.ports),
      address_(context.options.address("listen")),
      component_(context.name),
      audit_(sdk::gateway_auditor::create(context)), data_dir_(context.deployment.data_dir),
      server_(context.deployment.server.value), file_limit_(sdk::file_limit()),
      sasl_(sasl_service::create(context.options, ports_)),
      // Requests are slower than one a nanosecond, so a restarted gateway, which has the same lane,
      // never takes an outcome of its predecessor for one of its own.
      board_(settings_of(context),
             static_cast<std::uint64_t>(ports_.clock.now().since_start.count()) + 1,
             ports_.clock.uptime(), ports_.clock.wall()),
      sender_(context,
              [this] {
                board_.admit_backlog();
                schedule_turn();
              }),
      metrics_(context.metrics),
      usage_(context, "zookeeper", !enables_cons(context.options.list("four_letter_words"))),
      client_board_(context.overview.pointer()),
      leader_wait_(component_, context.options, ports_.timers, [this] { turn_clients_away(); }),
      listener_(context, {.protocol = "zookeeper",
                          .where = address_,
                          .handshake_timeout = context.options.duration("handshake_timeout"),
                          .keepalive = context.options.boolean("tcp_keepalive")}) {}

gateway_settings gateway_actor::settings_of(sdk::component_context& context) {
  const auto& options = context.options;
  gateway_settings settings;
  settings.lane = context.number;
  read_limits(options, settings);
  settings.four_letter_words = options.list("four_letter_words");
  if (options.boolean("read_only_mode")) settings.read_only_secret = ports_.entropy.secret(32);
  settings.version = full_version(context.deployment.version);
  settings.environment = [version = settings.version] { return environment_of_process(version); };
  settings.open_and_most_files = open_and_most_files;
  return settings;
}

void gateway_actor::read_limits(const sdk::option_values& options, gateway_settings& settings) {
  settings.limits.audit = audit_.get();
  settings.limits.packet_bytes = options.bytes("max_packet_bytes");
  settings.limits.outstanding_requests =
      static_cast<std::size_t>(options.integer("max_outstanding_requests"));
  settings.limits.outstanding_bytes = options.bytes("max_outstanding_bytes");
  settings.limits.unsent_bytes = options.bytes("max_unsent_bytes");
  settings.limits.unsent_event_bytes = options.bytes("max_unsent_event_bytes");
  settings.limits.held_bytes = gateways::max_held_bytes_of(options, ports_.disk);
  settings.limits.handshake_timeout = options.duration("handshake_timeout");
  settings.limits.super_digest = options.has("super_digest") ? options.text("super_digest") : "";
  settings.limits.logins = sdk::login_policy_of(options);
  settings.limits.offers_sasl = sasl_settings_of(options).has_value();
  settings.limits.offers_keeper_extensions = options.boolean("keeper_extensions");
  settings.max_connections = static_cast<std::size_t>(options.integer("max_connections"));
  settings.max_connections_per_address =
      static_cast<std::size_t>(options.integer("max_connections_per_address"));
  settings.configuration = [this, most = options.integer("max_connections_per_address")] {
    auto values = configuration();
    values.emplace_back("maxClientCnxns", std::to_string(most));
    return values;
  };
}

void gateway_actor::take_options(const sdk::option_values& options) {
  // A service stays when SASL is switched off, because logins may be waiting for it.
  if (!sasl_)
    sasl_ = sasl_service::create(options, ports_);
  else if (auto changed = sasl_settings_of(options))
    sasl_->use(*std::move(changed));
  auto settings = board_.settings();
  read_limits(options, settings);
  followers_.publish(settings.limits.logins, settings.limits.super_digest);
  board_.use(std::move(settings));
  schedule_turn();
}

named_values gateway_actor::configuration() const {
  const auto port = std::to_string(listener_.bound().port);
  return {{"clientPort", port},
          {"secureClientPort", listener_.tls().mode == sdk::tls_mode::off ? "-1" : port},
          {"dataDir", data_dir_},
          {"dataDirSize", "0"},
          {"dataLogDir", data_dir_},
          {"dataLogSize", "0"},
          {"tickTime", "0"},
          {"minSessionTimeout", "0"},
          {"maxSessionTimeout", "0"},
          {"clientPortListenBacklog", "-1"},
          {"serverId", std::to_string(server_)}};
}

caf::behavior gateway_actor::make_behavior() {
  return handlers<role::component::actor, role::tree::lane, role::session::lane,
                  role::broadcast::listener, role::broadcast::asker, role::admin::actor,
                  role::access::source, role::clients::source>(
      [this](const turn_due&) { take_turn(); },
      [this](role::tree::output& m) {
        if (audit_) audit_->on(m);
        if (m.policy) followers_.publish(m.policy);
        // What clients of other gateways write concerns nobody here, and needs no turn.
        m.items.empty() && !m.policy ? board_.on(m) : take(m);
        if (board_.read_only() == logged_read_only_) return;
        log_read_only_change();  // By the next turn, the state may show another reason.
        schedule_turn();
      },
      [this](role::session::resumed& m) { take(m); }, [this](role::session::moved& m) { take(m); },
      [this](role::broadcast::serving_changed& m) {
        // Read-only mode counts from the loss of the leader, not from that of the proof.
        if (board_.serving()) leader_wait_.update(true);
        leader_wait_.set_recovering(m.is_recovering);
        leader_wait_.update(m.serving);
        if (audit_ && m.replaced) audit_->abandon_writes();
        take(m);
      },
      [this](role::tree::inspection& m) { take(m); },
      [this](role::session::inspection& m) { take(m); },
      [this](role::broadcast::inspection& m) {
        if (gateways::quorum_probe::found_no_quorum(m))
          board_.give_up(false, "the server is stopping without a quorum");
        take(m);
      },
      [this](role::admin::command& m) { take(m); },
      [this](const role::clients::query& m) {
        client_board_.send(role::clients::answer{m.round, number_, board_.clients_in(m.sessions)});
      },
      [this](const role::access::follow& m) { followers_.add(m); },
      [this](const role::access::sync& m) {
        board_.sync(gateways::policy_followers::answer_to(m));
        schedule_turn();
      },
      [this](const sdk::reconfigure& m) { take_options(m.options); },
      [this](const listening_failed& m) { fail(m.reason); },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) { stop(); },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

void gateway_actor::on_exit() {
  *alive_ = nullptr;
  if (audit_) audit_->abandon_writes();
  sasl_.reset();
  followers_.clear();
  client_board_.reset();
  board_.abort_syncs();
  sender_.stop();
  timer_.reset();
  leader_wait_.stop();
  quorum_probe_.stop();
  listener_.stop();
  streams_.clear();
}

// ---------------------------------------------------------------- life

void gateway_actor::start() {
  followers_.publish(board_.settings().limits.logins, board_.settings().limits.super_digest);
  tree_.send(role::tree::attach_lane{
      .number = number_, .lane = self<role::tree::lane>(), .zookeeper_watches = true});
  sessions_.send(role::session::attach_lane{number_, self<role::session::lane>()});
  broadcast_.send(role::broadcast::attach{self<role::broadcast::listener>()});
  client_board_.send(role::clients::subscribe{number_, self<role::clients::source>()});
  sasl_ ? verify_sasl_and_listen() : listen();
}

void gateway_actor::stop() {
  if (std::exchange(stopping_, true)) return;
  stopped_at_ = ports_.clock.now();
  listener_.stop();
  read_clocks();
  board_.drain();
  quorum_probe_.start(broadcast_, self<role::broadcast::asker>());
  schedule_turn();
}

void gateway_actor::turn_clients_away() {
  board_.turn_away(sdk::leader_wait::reason,
                   leader_wait_.current() == sdk::leader_wait::stage::closing);
  schedule_turn();
}

void gateway_actor::log_read_only_change() {
  logged_read_only_ = board_.read_only();
  if (logged_read_only_) {
    log::warning("read_only_started",
                 {{"component", component_},
                  {"do", "this server has no leader; check the other members and the network"}});
    return;
  }
  const char* const reason = board_.serving() ? "this server has a leader again"
                                              : "the tree is being replaced, or may be outdated";
  log::info("read_only_ended", {{"component", component_}, {"reason", reason}});
}

void gateway_actor::read_clocks() { board_.at(ports_.clock.uptime(), ports_.clock.wall()); }

void gateway_actor::schedule_turn() {
  if (std::exchange(turn_scheduled_, true)) return;
  self<handle<turn_due>>().send(turn_due{});
}

void gateway_actor::take_turn() {
  turn_scheduled_ = false;
  read_clocks();
  if (board_.read_only() != logged_read_only_) log_read_only_change();
  tell_others();
  const auto marked = board_.take_marked();
  write_together(marked);
  for (auto* one : marked) {
    one->marked = false;
    board_.resume_input(*one);
    advance(*one);
  }
  if (board_.has_turn()) tell_others();
  if (board_.has_marked()) schedule_turn();
  if (stopping_ && streams_.empty()) finish();
}

void gateway_actor::write_together(const std::vector<connection*>& those) {
  if (those.size() < 2) return;  // `advance` writes as well
  writes_.clear();
  writers_.clear();
  for (auto* one : those) {
    const auto bytes = one->stream->sendable();
    if (bytes.empty() || one->state() == connection::phase::closed) continue;
    writes_.push_back({&one->stream->socket(), bytes, {}});
    writers_.push_back(one->stream);
  }
  sdk::write_all(ports_, writes_);
  for (std::size_t i = 0; i < writes_.size(); ++i)
    writers_[i]->wrote(writes_[i].outcome);
}

void gateway_actor::tell_others() {
  auto turn = board_.take_turn();
  if (audit_) {
    audit_->on_sending(turn.reads, turn.writes, turn.gone,
                       [](std::uint64_t) { return audit_protocol::zookeeper; });
  }
  usage_.sample_paths(turn.reads.requests, turn.writes.requests);
  sender_.send(turn);
  for (auto& one : turn.tree_questions)
    tree_.send(one);
  for (auto& one : turn.session_questions)
    sessions_.send(one);
  for (const auto token : turn.ensemble_questions)
    broadcast_.send(role::broadcast::inspect{self<role::broadcast::asker>(), token});
  for (const auto token : turn.size_questions)
    measure_directory(token);
  for (auto& [number, token] : turn.sasl_tokens)
    start_sasl_step(number, std::move(token));
  for (auto& [to, what] : turn.admin_answers)
    to.send(std::move(what));
}

void gateway_actor::advance(connection& one) {
  board_.count_held(one);
  one.stream->advance();
  if (!one.stream->done()) return;
  log_closing(one);
  one.stream->report_traffic(usage_.clients(), ports_.clock.now());
  streams_.erase(one.number());
  board_.remove(one);
}

void gateway_actor::log_closing(const connection& one) {
  const auto left_out = one.warns() ? closings_.take(ports_.clock.now()) : std::nullopt;
  const auto level = left_out ? log::level::warning : log::level::debug;
  if (!log::writes(level)) return;  // each session has its end
  log::write(level, "connection_closed",
             {{"component", component_},
              {"peer", one.peer()},
              {"session", hex(one.session().value)},
              {"reason", one.why()},
              {"left_out", left_out.value_or(0)}});
}

// ---------------------------------------------------------------- events of sockets

void gateway_actor::bytes_arrived(connection& on, std::string_view bytes) {
  // The process may have stood still since the last bytes, so only the wall clock can be spared.
  turn_scheduled_ ? board_.at(ports_.clock.uptime()) : read_clocks();
  board_.receive(on, bytes);
  schedule_turn();
}

void gateway_actor::input_ended(connection& on) {
  board_.input_ended(on);
  schedule_turn();
}

void gateway_actor::connection_broken(connection& on, std::string_view why) {
  board_.broken(on, why);
  schedule_turn();
}

void gateway_actor::stream_changed(connection& on) {
  board_.mark(on);
  schedule_turn();
}

void gateway_actor::start_ticking() {
  if (timer_ || streams_.empty()) return;
  timer_ = ports_.timers.after(500ms, [this] { tick(); });
}

void gateway_actor::tick() {
  timer_.reset();
  read_clocks();
  // Clients must also leave a member that stays without a proof of a quorum.
  if (board_.serving()) leader_wait_.update(board_.has_proof());
  board_.tick();
  tell_left_out();
  const auto stopped_for = ports_.clock.now() - stopped_at_;
  if (stopping_ && stopped_for > drain_time) board_.give_up(stopped_for > farewell_time);
  const auto now = ports_.clock.now();
  for (const auto& [number, stream] : streams_) {
    stream->tick();
    stream->report_traffic(usage_.clients(), now);
  }
  schedule_turn();
  start_ticking();
}

// ---------------------------------------------------------------- status

void gateway_actor::report_status(std::uint64_t token) {
  usage_.publish();
  const auto& totals = board_.totals();
  metrics_.publish(totals, board_.size());
  auto facts = listener_.with_tls_status(
      {{"listen", sdk::to_string(address_)},
       {"port", std::to_string(listener_.bound().port)},
       {"serving", board_.serving() ? "true" : "false"},
       {"read_only", board_.read_only() ? "true" : "false"},
       {"connections", std::to_string(board_.size())},
       {"outstanding_requests", std::to_string(totals.outstanding)},
       {"held_bytes", std::to_string(totals.held_bytes)},
       {"packets_received", std::to_string(totals.all.packets_received)},
       {"packets_sent", std::to_string(totals.all.packets_sent)},
       {"bytes_received", std::to_string(totals.bytes_received)},
       {"connections_refused", std::to_string(totals.connections_refused)},
       {"accepts_failed", std::to_string(totals.accepts_failed)},
       {"closed_for_memory", std::to_string(totals.closed_for_memory)},
       {"auth_failures", std::to_string(totals.auth_failures)}});
  supervisor_.send(role::component::status_report{token, number_, std::move(facts)});
}

}  // namespace troupe::zk
