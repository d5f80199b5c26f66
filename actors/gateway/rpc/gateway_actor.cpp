#include "actors/gateway/rpc/gateway_actor.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/login_options.hpp>
#include <troupe/sdk/reconfigure.hpp>
#include <troupe/sdk/sockets.hpp>

#include "actors/gateway/rpc/actor_calls.hpp"
#include "actors/gateway/rpc/http_calls.hpp"
#include "actors/gateway/sessions/held_bytes.hpp"

namespace troupe::rpc {

using namespace std::chrono_literals;

namespace {

/// How long a stop waits for the answers to calls that were taken, and for clients to take them.
/// Less than the supervisor waits for this component.
constexpr auto drain_time = 5s;
/// The token of `ask_why_not_serving`. The tokens of `recipe_channel` begin at 1.
constexpr std::uint64_t reason_token = 0;
/// Cap'n Proto readers accept messages of 64 MiB. The rest is for errors and the results of writes.
constexpr std::uint64_t max_readable_reply_bytes = 60 << 20;

link_limits limits_of(const sdk::option_values& options, sdk::disk& disk,
                      std::shared_ptr<sdk::auditor> audit) {
  link_limits limits;
  limits.audit = std::move(audit);
  limits.message_bytes = options.bytes("max_message_bytes");
  limits.batch_operations = static_cast<std::uint32_t>(options.integer("max_batch_operations"));
  limits.data_bytes = options.bytes("max_data_bytes");
  limits.reply_bytes = std::min(options.bytes("max_reply_bytes"), max_readable_reply_bytes);
  limits.sessions = static_cast<std::uint32_t>(options.integer("max_sessions_per_connection"));
  limits.streams = static_cast<std::uint32_t>(options.integer("max_streams_per_connection"));
  limits.stream_bytes = options.bytes("max_untaken_stream_bytes");
  limits.open_calls = static_cast<std::size_t>(options.integer("max_open_calls"));
  limits.outstanding_operations =
      static_cast<std::size_t>(options.integer("max_outstanding_operations"));
  limits.outstanding_bytes = options.bytes("max_outstanding_bytes");
  limits.unsent_bytes = options.bytes("max_unsent_bytes");
  limits.unsent_event_bytes = options.bytes("max_unsent_event_bytes");
  limits.held_bytes = gateways::max_held_bytes_of(options, disk);
  limits.handshake_timeout = options.duration("handshake_timeout");
  if (options.has("super_digest")) limits.super_digest = options.text("super_digest");
  limits.logins = sdk::login_policy_of(options);
  return limits;
}

}  // namespace

gateway_actor::gateway_actor(caf::actor_config& config, sdk::reactor_unit& home,
                             sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")),
      tree_(context.wire<role::tree::actor>("tree")),
      sessions_(context.wire<role::session::actor>("session")),
      failures_(context.overview.pointer()), ports_(context.ports),
      address_(context.options.address("listen")),
      accepts_connections_(context.options.boolean("accept_connections")), component_(context.name),
      audit_(sdk::gateway_auditor::create(context)),
      limits_(limits_of(context.options, ports_.disk, audit_)), faults_(context.deployment.faults),
      mounts_{context.deployment.mounts, context.deployment.time},
      // Requests are slower than one a nanosecond, so a restarted gateway, which has the same lane,
      // never takes an outcome of its predecessor for one of its own.
      desk_({context.number, limits_.reply_bytes, limits_.stream_bytes,
             context.options.bytes("max_reply_bytes"), audit_.get()},
            static_cast<std::uint64_t>(ports_.clock.now().since_start.count()) + 1,
            [this] { schedule_turn(); }),
      recipe_channel_(context, desk_.server(), audit_,
                      {[this] { return self<role::recipe::caller>().pointer(); },
                       [this] { links_.all_changed(); },
                       std::bind_front(&desk::check_remote, &desk_)}),
      sender_(context, [this] { desk_.admit_backlog(); }), metrics_(context.metrics),
      usage_(context, "native"),
      leader_wait_(component_, context.options, ports_.timers, [this] { turn_clients_away(); }),
      links_(context, {limits_, desk_, recipe_channel_.router(), backups_, session_admin_, reloads_,
                       *pacer_, usage_.clients(), [this] { schedule_turn(); }}),
      listener_(context, {.protocol = "native",
                          .where = address_,
                          .handshake_timeout = context.options.duration("handshake_timeout"),
                          .keepalive = context.options.boolean("tcp_keepalive")}) {}

caf::behavior gateway_actor::make_behavior() {
  return handlers<role::component::actor, role::tree::lane, role::session::lane,
                  role::broadcast::listener, role::recipe::host, role::recipe::caller,
                  role::recipe::local_host, handle<role::tree::changes>, role::broadcast::asker,
                  role::peer::client, role::api::host, role::failures::listener,
                  role::members::asker, role::usage::asker, role::access::source,
                  role::clients::asker, role::clients::source, role::usage::du_asker>(
      // CAF tries the handlers in order, so the most frequent messages come first.
      [this](role::api::request& m) {
        desk_.at(ports_.clock.uptime());
        api_.on(m);
        start_ticking();
      },
      [this](role::recipe::answered& m) { recipes_.on(m); },
      [this](role::recipe::invoke& m) { start_embedded_call(recipes_, m); },
      [this](const role::peer::received& m) { recipe_channel_.on(m); },
      [this](role::tree::output& m) { m.policy ? take_policy(m) : take_output(m); },
      [this](const role::access::follow& m) { followers_.add(m); },
      [this](const role::access::sync& m) { desk_.sync(gateways::policy_followers::answer_to(m)); },
      [this](const turn_due&) { take_turn(); },
      [this](const role::session::resumed& m) { take(m); },
      [this](const role::session::moved& m) {
        session_admin_.note_move(m.session);
        take(m);
      },
      [this](const role::broadcast::serving_changed& m) { serving_changed(m); },
      [this](role::tree::changes& m) { take(m); },
      [](const role::tree::inspection&) { /* never asked for */ },
      [](const role::session::inspection&) { /* never asked for */ },
      [this](const role::recipe::mounted& m) {
        if (audit_) audit_->on(m);
        recipe_channel_.on(m);
      },
      [this](role::failures::changed& m) { recipes_.set_failed(std::move(m), component_); },
      [this](const role::recipe::show& m) { request_page(recipes_, m); },
      [this](const role::recipe::cancel& m) { cancel_embedded_call(recipes_, m); },
      [this](const role::recipe::list_mounts& m) {
        m.from.send(role::recipe::mounts_listed{m.number, recipes_.mounts().list()});
      },
      [this](const role::broadcast::inspection& m) { inspected(m); },
      [](const role::peer::membership&) { /* the leader is known by its number */ },
      [this](const role::peer::link_up& m) { recipes_.link_up(m.peer, m.link); },
      [this](const role::peer::link_down& m) { recipes_.link_down(m.peer, m.link); },
      [this](role::api::set_admins& m) {
        tree_.send(role::tree::set_admins{m.admins});
        desk_.set_admins(std::move(m.admins));
        links_.end_outdated();
      },
      [this](role::api::set_revoked_certificates& m) {
        tree_.send(role::tree::set_revoked_certificates{m.component, std::move(m.ids)});
      },
      [this](role::backup::request& m) {
        desk_.at(ports_.clock.uptime());
        backups_.on(m);
      },
      [this](role::backup::reply& m) { backups_.on(m); },
      [this](const role::api::cancel& m) { api_.on(m); },
      [this](const role::api::changes_sent& m) { api_.on(m); },
      [this](const role::members::document& m) { session_admin_.on(m); },
      [this](const role::usage::report& m) { session_admin_.on(m); },
      [this](const role::usage::du_report& m) { session_admin_.du().on(m); },
      [this](role::clients::listing& m) { session_admin_.on(m); },
      [this](const role::clients::query& m) {
        role::clients::actor{failures_.pointer()}.send(
            role::clients::answer{m.round, number_, session_admin_.clients_in(m.sessions)});
      },
      [this](role::reload::finished& m) { reloads_.on(m); },
      [this](const role::reload::mount_removed& m) { recipe_channel_.unmount(m.mount); },
      [this](const sdk::reconfigure& m) { take_options(m.options); },
      [this](const recipes_again&) { recipes_.retry(); },
      [this](const listening_failed& m) { fail(m.reason); },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) { stop(); },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

void gateway_actor::on_exit() {
  timer_.reset();
  leader_wait_.stop();
  quorum_probe_.stop();
  sender_.stop();
  listener_.stop();
  links_.clear();
  followers_.clear();
  desk_.abort_syncs();
  api_.abort_all("the gateway has stopped");
  backups_.stop();
  session_admin_.stop();
  reloads_.stop();
  recipe_channel_.close();
  pacer_.reset();
  stream_slice_.reset();
  if (audit_) audit_->abandon_writes();
}

// ---------------------------------------------------------------------- life

void gateway_actor::start() {
  followers_.publish(limits_.logins, limits_.super_digest);
  tree_.send(role::tree::attach_lane{number_, self<role::tree::lane>()});
  sessions_.send(role::session::attach_lane{number_, self<role::session::lane>()});
  broadcast_.send(role::broadcast::attach{self<role::broadcast::listener>()});
  failures_.send(role::failures::subscribe{number_, self<role::failures::listener>()});
  const role::clients::actor client_board{failures_.pointer()};
  client_board.send(role::clients::subscribe{number_, self<role::clients::source>()});
  session_admin_.start(client_board, self<role::clients::asker>());
  session_admin_.du().start(role::usage::du_receiver(tree_.pointer()),
                            self<role::usage::du_asker>());
  const role::reload::actor reloader{failures_.pointer()};
  reloader.send(role::reload::subscribe{number_, self<role::reload::listener>()});
  reloads_.start(reloader, self<role::reload::asker>());
  backups_.start(self<role::backup::client>(),
                 role::backup::receiver<role::backup::open>(tree_.pointer()));
  // Also without recipes: members that have some must hear that this one has none.
  recipe_channel_.attach();
  if (accepts_connections_)
    listen();
  else
    report_ready();
}

void gateway_actor::listen() {
  listener_.start({
      .ready = [this] { report_ready(); },
      .failed =
          [this](std::string reason) {
            self<handle<listening_failed>>().send(listening_failed{std::move(reason)});
          },
      .accepted = [this](sdk::accepted_connection incoming) { accepted(kj::mv(incoming)); },
      .accept_failed = [this] { links_.count_failed_accept(); },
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

void gateway_actor::accepted(sdk::accepted_connection incoming) {
  if (!links_.admit(incoming)) return;
  if (audit_)
    audit_->certificate(audit_protocol::native, incoming.peer.address, incoming.subject());
  listener_.on_revocation(incoming, [this, number = links_.next_number()] {
    links_.end(number, formatted("{}; issue a new one", sdk::certificate_revoked), true);
  });
  links_.add(kj::mv(incoming));
  if (leader_wait_.current() != sdk::leader_wait::stage::patient) ask_why_not_serving();
  start_ticking();
}

void gateway_actor::stop() {
  if (std::exchange(stopping_, true)) return;
  stopped_at_ = ports_.clock.now();
  listener_.stop();
  for (const auto& [number, one] : links_.all())
    one->drain();
  quorum_probe_.start(broadcast_, self<role::broadcast::asker>());
  schedule_turn();
}

void gateway_actor::take_options(const sdk::option_values& options) {
  limits_ = limits_of(options, ports_.disk, audit_);
  followers_.publish(limits_.logins, limits_.super_digest);
  links_.take_options(options);
  links_.end_outdated();
}

void gateway_actor::take_output(role::tree::output& message) {
  if (audit_) audit_->on(message);
  end_http_calls(recipes_, message);
  take(message);
  recipes_.applied_is(desk_.applied());
}

/// Connections end after the replies, so that a caller learns that it has revoked its own token.
void gateway_actor::take_policy(role::tree::output& message) {
  followers_.publish(message.policy);
  const auto change = desk_.use_policy(message.policy);
  take_output(message);
  links_.end_outdated();
  if (!change.is_restrictive()) return;
  api_.end_after(change);
  session_admin_.close_sessions_after(change);
  for (const auto& [number, loss] : desk_.losses(change))
    links_.end(number, to_string(loss), loss != gateways::access_loss::enabled);
}

void gateway_actor::serving_changed(const role::broadcast::serving_changed& message) {
  leader_wait_.set_recovering(message.is_recovering);
  note_service(message.serving);
  if (audit_ && message.replaced) audit_->abandon_writes();
  take(message);
  if (!message.serving) session_admin_.assume_moves();
  if (message.replaced) session_admin_.forget_http_clients();
  if (message.serving && message.replaced) api_.abort_all("this member has loaded a snapshot");
  recipes_.applied_is(desk_.applied());
  if (!message.is_renewal) recipe_channel_.find_leader();
  for (const auto& [number, one] : links_.all()) {
    // Outcomes may never come, and watches are gone. Clients begin anew, with the same sessions.
    if (message.serving && message.replaced)
      one->end("this server has replaced its tree with a snapshot", false);
    links_.link_changed(*one);  // its calls waited
  }
}

void gateway_actor::note_service(bool takes_requests) {
  if (std::exchange(takes_requests_, takes_requests)) first_unserved_link_ = links_.next_number();
  leader_wait_.update(takes_requests);
}

void gateway_actor::turn_clients_away() {
  const bool all = leader_wait_.current() == sdk::leader_wait::stage::closing;
  for (const auto& [number, one] : links_.all()) {
    if (number >= first_unserved_link_)
      ask_why_not_serving();
    else if (all)
      one->end(sdk::leader_wait::reason, false);
  }
}

/// New connections wait for the answer, so that `hello` can report it.
void gateway_actor::ask_why_not_serving() {
  if (std::exchange(awaits_reason_, true)) return;
  broadcast_.send(role::broadcast::inspect{self<role::broadcast::asker>(), reason_token});
}

void gateway_actor::inspected(const role::broadcast::inspection& message) {
  if (gateways::quorum_probe::found_no_quorum(message)) {
    for (const auto& [number, one] : links_.all())
      one->end("the server is stopping without a quorum", false);
    return;
  }
  if (message.token != reason_token) return recipe_channel_.on(message);
  awaits_reason_ = false;
  if (leader_wait_.current() == sdk::leader_wait::stage::patient) return;
  // Only the broadcast of an ensemble gives a reason.
  const auto awaited = message.waiting_for.empty() ? "its startup to end" : message.waiting_for;
  const auto& links = links_.all();
  for (auto next = links.lower_bound(first_unserved_link_); next != links.end(); ++next)
    next->second->turn_away(awaited);
}

void gateway_actor::schedule_turn() {
  if (std::exchange(turn_scheduled_, true)) return;
  self<handle<turn_due>>().send(turn_due{});
}

void gateway_actor::take_turn() {
  turn_scheduled_ = false;
  desk_.at(ports_.clock.uptime());
  if (desk_.has_turn()) tell_others();
  links_.take_turn();
  if (desk_.has_turn()) tell_others();
  if (stopping_ && links_.all().empty()) finish();
}

void gateway_actor::tell_others() {
  auto turn = desk_.take_turn();
  schedule_stream_slice();
  if (audit_) {
    audit_->on_sending(turn.reads, turn.writes, turn.gone, [this](std::uint64_t number) {
      return desk_.link_of(number) == api_link ? audit_protocol::http : audit_protocol::native;
    });
  }
  usage_.sample_paths(turn.reads.requests, turn.writes.requests);
  sender_.send(turn);
  for (auto& one : turn.questions) {
    one.to = self<handle<role::tree::changes>>();
    tree_.send(std::move(one));
  }
}

/// Unlike a message, a timer waits until the loop has polled its sockets.
void gateway_actor::schedule_stream_slice() {
  if (stream_slice_ || !desk_.following().paused()) return;
  stream_slice_ = ports_.timers.after(0ns, [this] {
    stream_slice_.reset();
    desk_.begin_stream_slice();
  });
}

void gateway_actor::start_ticking() {
  if (timer_ || (links_.all().empty() && api_.idle())) return;
  timer_ = ports_.timers.after(500ms, [this] { tick(); });
}

void gateway_actor::tick() {
  timer_.reset();
  const auto now = ports_.clock.now();
  desk_.at(ports_.clock.uptime());
  // Clients must also leave a member that stays without a proof of a quorum.
  if (desk_.server().serving) note_service(desk_.serving());
  desk_.tick(links_.under_pressure());
  recipes_.tick();
  api_.tick(now);
  links_.tick(now, stopping_ && now - stopped_at_ > drain_time);
  schedule_turn();
  start_ticking();
}

void gateway_actor::request_usage(bool of_all_members) {
  role::usage::actor{failures_.pointer()}.send(
      role::usage::request{self<role::usage::asker>(), of_all_members});
}

void gateway_actor::request_members() {
  role::members::actor{failures_.pointer()}.send(
      role::members::request{self<role::members::asker>()});
}

void gateway_actor::report_status(std::uint64_t token) {
  usage_.publish(&recipes_.traffic());
  const auto& desk = desk_.totals();
  const auto& counters = links_.counters();
  metrics_.publish(counters, desk, desk_.sessions(), desk_.following(), recipes_.calls_begun());
  auto facts = listener_.with_tls_status(
      {{"listen", accepts_connections_ ? sdk::to_string(address_) : "none"},
       {"port", std::to_string(listener_.bound().port)},
       {"serving", desk_.serving() ? "true" : "false"},
       {"connections", std::to_string(counters.connections)},
       {"sessions", std::to_string(desk_.sessions())},
       {"outstanding_operations", std::to_string(desk.outstanding)},
       {"held_bytes", std::to_string(counters.held_bytes)},
       {"batches", std::to_string(desk.batches)},
       {"reads", std::to_string(desk.reads)},
       {"writes", std::to_string(desk.writes)},
       {"events", std::to_string(desk.events)},
       {"streams", std::to_string(desk_.following().size())},
       {"api_requests", std::to_string(api_.size())},
       {"recipe_calls", std::to_string(recipes_.calls().own_calls())},
       {"recipe_calls_of_others", std::to_string(recipes_.calls().hosted_calls())},
       {"bytes_received", std::to_string(counters.bytes_received)},
       {"connections_refused", std::to_string(counters.refused)},
       {"accepts_failed", std::to_string(counters.accepts_failed)},
       {"ended_for_cause", std::to_string(counters.ended_for_cause)}});
  supervisor_.send(role::component::status_report{token, number_, std::move(facts)});
}

}  // namespace troupe::rpc
