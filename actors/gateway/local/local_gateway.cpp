#include "actors/gateway/local/local_gateway.hpp"

#include <algorithm>
#include <utility>

#include <caf/system_messages.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::local {

namespace {

/// Whether the read may set or remove a watch.
bool concerns_watches(const read_op& op) {
  return std::visit(
      [](const auto& one) {
        using asked = std::decay_t<decltype(one)>;
        if constexpr (requires { one.watch; })
          return one.watch;
        else
          return std::is_same_v<asked, add_watch_op> || std::is_same_v<asked, remove_watches_op>;
      },
      op);
}

}  // namespace

local_gateway::local_gateway(caf::actor_config& config, sdk::reactor_unit& home,
                             sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")),
      tree_(context.wire<role::tree::actor>("tree")),
      sessions_(context.wire<role::session::actor>("session")), clock_(context.ports.clock),
      timers_(context.ports.timers),
      touch_interval_(context.options.duration("touch_interval")),
      max_waiting_(static_cast<std::size_t>(context.options.integer("max_waiting"))),
      // Requests are slower than one a nanosecond, so a restarted gateway, which has the same lane,
      // never takes an outcome of its predecessor for one of its own.
      core_(context.number,
            static_cast<std::uint64_t>(context.ports.clock.now().since_start.count()) + 1, *this),
      sender_(context, [this] { core_.admit_backlog(); }),
      turns_(context.ports.clock, timers_, [this](auto& next) { submit_decision(next, true); }) {}

template <class M>
bool local_gateway::accept_request(M& message) {
  if (!current_message_id().is_request()) return true;
  auto promise = make_response_promise();
  if (!find(message.client)) {
    promise.deliver(caf::make_error(
        caf::sec::invalid_argument,
        formatted("the coordinator has no client {}; send `attach` first", message.client)));
    return false;
  }
  message.token = caf_requests_.add(message.client, message.token, std::move(promise));
  return true;
}

caf::behavior local_gateway::make_behavior() {
  ignore_stray_messages();
  set_down_handler([this](const caf::down_msg& m) { client_down(m); });
  return handlers<role::component::actor, role::coordinator::actor, role::tree::lane,
                  role::session::lane, role::broadcast::listener, role::broadcast::asker,
                  handle<end_of_turn>, role::coordinator::liveness>(
      [this](role::tree::output& m) { take_output(m); },
      [this](role::coordinator::write& m) {
        if (accept_request(m)) write(m);
      },
      [this](role::coordinator::read& m) {
        if (accept_request(m)) read(m);
      },
      [this](role::coordinator::transact& m) {
        if (accept_request(m)) transact(m);
      },
      [this](const end_of_turn&) { send_turn(); },
      [this](role::coordinator::guard_mount& m) { guard_mount(m); },
      [this](const role::coordinator::attach& m) { attach(m); },
      [this](role::coordinator::open& m) {
        if (accept_request(m)) open(m);
      },
      [this](const role::coordinator::heartbeat& m) { heartbeat(m); },
      [this](const role::broadcast::serving_changed& m) { serving_changed(m); },
      [this](const role::broadcast::inspection& m) {
        if (gateways::quorum_probe::found_no_quorum(m)) stop_without_quorum();
      },
      [](const role::tree::inspection&) { /* never asked for */ },
      [](const role::session::resumed&) { /* never asked for */ },
      [](const role::session::moved&) { /* sessions here are not resumed elsewhere */ },
      [](const role::session::inspection&) { /* never asked for */ },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) { stop(); },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

local_gateway::resume_result local_gateway::resume(adapter::run_context* unit,
                                                   std::size_t max_messages) {
  is_running_ = true;
  const auto result = pinned_actor::resume(unit, max_messages);
  is_running_ = false;
  if (!std::exchange(wants_turn_, false) || !core_.has_turn() || !alive()) return result;
  if (result == resume_later)
    turn_wanted();
  else
    send_turn();
  return result;
}

void local_gateway::ignore_stray_messages() {
  adapter::set_fallback(*this, [this](const adapter::unmatched_message& message) {
    log_stray(message.describe());
    return caf::make_error(caf::sec::unexpected_message,
                           std::string{"the coordinator takes only the messages of "
                                       "troupe/roles/coordinator.hpp; see troupe::spawn_session"});
  });
  set_error_handler([this](const caf::error& error) { log_stray(caf::to_string(error)); });
  set_exit_handler([this](const caf::exit_msg&) { log_stray("an exit message"); });
}

void local_gateway::log_stray(const std::string& description) {
  constexpr std::size_t max_logged_bytes = 200;
  if (const auto left_out = stray_messages_.take(clock_.now())) {
    sdk::log::warning("stray_message",
                      {{"message", description.substr(0, max_logged_bytes)},
                       {"left_out", *left_out},
                       {"do", "this message is ignored; change the sending actor to send the "
                              "coordinator only the messages of troupe/roles/coordinator.hpp"}});
  }
}

void local_gateway::on_exit() {
  caf_requests_.fail_all();
  timer_.reset();
  quorum_probe_.stop();
  early_.clear();
  sender_.stop();
  turns_.reset();
  pending_.clear();  // it may hold clients
  // A client may hold a handle to this actor for as long as it likes.
  broadcast_.reset();
  tree_.reset();
  sessions_.reset();
}

void local_gateway::on_monitors_notified() { clients_.clear(); }

void local_gateway::start() {
  tree_.send(role::tree::attach_lane{
      .number = number_, .lane = self<role::tree::lane>(), .unlimited_watches = true});
  sessions_.send(role::session::attach_lane{number_, self<role::session::lane>()});
  broadcast_.send(role::broadcast::attach{self<role::broadcast::listener>()});
  keep_alive();
  report_ready();
}

void local_gateway::stop() {
  stopping_ = true;
  timer_.reset();
  take_early();
  refuse_waiting_decisions();
  for (auto& [number, one] : clients_) {
    for (const auto session : one.held_sessions())
      close_session(one, session);
  }
  quorum_probe_.start(broadcast_, self<role::broadcast::asker>());
  if (all_answered()) finish();
}

/// The sessions that could not be closed expire when the ensemble has a leader again.
void local_gateway::stop_without_quorum() {
  for (const auto& [ticket, request] : std::exchange(pending_, {}))
    give_up(request);
  if (all_answered()) finish();
}

bool local_gateway::all_answered() const {
  // The decision of a recipe that has ended has no receiver, and without a quorum no outcome.
  const auto is_abandoned = [this](const auto& one) {
    const auto owner = clients_.find(one.second.client);
    return one.second.kind == kind::transact && (owner == clients_.end() || !owner->second.handle);
  };
  return std::all_of(pending_.begin(), pending_.end(), is_abandoned) &&
         std::all_of(clients_.begin(), clients_.end(),
                     [](const auto& one) { return one.second.later.empty(); });
}

void local_gateway::serving_changed(const role::broadcast::serving_changed& message) {
  if (message.is_renewal) return;  // Only heartbeats need the proof, and their clients repeat them.
  send_turn();
  core_.on(message);
  if (!message.serving || !message.leading || message.replaced) refuse_waiting_decisions();
  if (!message.serving) return;
  if (message.replaced) begin_anew(told_);
  told_ = message.applied;
  take_early();
}

void local_gateway::take_early() {
  for (auto& one : std::exchange(early_, {})) {
    std::visit(
        [this](auto& request) {
          using request_type = std::decay_t<decltype(request)>;
          if constexpr (std::is_same_v<request_type, role::coordinator::open>) {
            open(request);
          } else if constexpr (std::is_same_v<request_type, role::coordinator::write>) {
            write(request);
          } else if constexpr (std::is_same_v<request_type, role::coordinator::transact>) {
            transact(request);
          } else {
            read(request);
          }
        },
        one);
  }
}

// ------------------------------------------------------------- from clients

void local_gateway::attach(const role::coordinator::attach& message) {
  auto promise =
      current_message_id().is_request() ? make_response_promise() : caf::response_promise{};
  if (!message.client) {
    if (promise.pending()) {
      promise.deliver(
          caf::make_error(caf::sec::invalid_argument,
                          std::string{"`attach` names no client; set its client handle"}));
    }
    return;
  }
  const auto number = next_client_++;
  clients_[number].number = number;
  clients_[number].handle = message.client;
  core_.add(clients_[number], number);
  monitor(caf::actor_cast<caf::actor>(message.client.pointer()));
  if (promise.pending())
    promise.deliver(role::coordinator::attached{number});
  else
    message.client.send(role::coordinator::attached{number});
}

void local_gateway::heartbeat(const role::coordinator::heartbeat& message) {
  const auto* const holder = find(message.client);
  if (!holder || !holder->held_sessions().contains(message.session)) return;
  if (!core_.server().serves_at(clock_.uptime())) return;
  core_.touch(message.session);
  handle<role::coordinator::heartbeat_ack>{holder->handle.pointer()}.send(
      role::coordinator::heartbeat_ack{message.sent});
}

local_gateway::client* local_gateway::find(std::uint64_t number) {
  auto* const found = static_cast<client*>(core_.find(number));
  return found && found->handle ? found : nullptr;
}

template <class M>
bool local_gateway::waits(M& message) {
  // Before that an outcome would find no way back, because the origin is not known, and a read
  // would see a tree that is being recovered.
  if (core_.server().serving || stopping_ || early_.size() >= max_waiting_) return false;
  early_.emplace_back(std::move(message));
  return true;
}

void local_gateway::open(role::coordinator::open& message) {
  auto* asking = find(message.client);
  if (!asking || waits(message)) return;
  if (stopping_ || !core_.server().serving) {
    refuse(*asking, role::coordinator::opened{message.token, error_code::throttled, {}, {}});
    return;
  }
  ++asking->opening;
  const auto ticket = core_.open(*asking, message.timeout);
  pending_[ticket] = {message.client, message.token, kind::open, 1, {}, {}};
}

void local_gateway::write(role::coordinator::write& message) {
  auto* asking = find(message.client);
  if (!asking || waits(message)) return;
  // The tree would answer it as an `open`, and so never release its room in the write window.
  const bool invalid = std::holds_alternative<create_session_op>(message.op);
  if (invalid || stopping_ || !core_.server().serving || pending_.size() >= max_waiting_) {
    const auto error = invalid ? error_code::bad_arguments : error_code::throttled;
    refuse(*asking, role::coordinator::wrote{message.token, core_.applied(), {{error, {}, {}}}});
    return;
  }
  const auto results = results_of(message.op);
  const auto ticket = core_.write(*asking, message.session, std::move(message.who),
                                  message.request_id, std::move(message.op));
  pending_[ticket] = {message.client, message.token, kind::write, results, {}, {}};
}

void local_gateway::transact(role::coordinator::transact& message) {
  auto* asking = find(message.client);
  if (!asking || waits(message)) return;
  if (stopping_ || !core_.server().serving || pending_.size() + turns_.waiting() >= max_waiting_ ||
      !message.decision) {
    const auto error = message.decision ? error_code::throttled : error_code::bad_arguments;
    refuse(*asking, decided{message.to, {message.token, core_.applied(), error, {}}});
    return;
  }
  if (asking->is_recipe) return turns_.add(message);
  submit_decision(message, false);
}

void local_gateway::submit_decision(role::coordinator::transact& message, bool is_metered) {
  auto metered = is_metered ? message.decision : nullptr;
  const auto ticket = core_.write(*core_.find(message.client), message.session, message.caller, 0,
                                  decide_op{std::move(message.decision)}, message.parameter_bytes);
  pending_[ticket] = {message.client,
                      message.token,
                      kind::transact,
                      1,
                      {},
                      std::move(message.to),
                      std::move(metered),
                      message.session,
                      message.parameter_bytes,
                      std::move(message.caller)};
}

void local_gateway::refuse_waiting_decisions() {
  for (auto& one : turns_.reset()) {
    tell(clients_.at(one.client),
         decided{std::move(one.to), {one.token, core_.applied(), error_code::not_leader, {}}});
  }
}

void local_gateway::turn_wanted() {
  if (is_running_)
    wants_turn_ = true;
  else
    self<handle<end_of_turn>>().send(end_of_turn{});
}

void local_gateway::send_turn() {
  std::erase_if(ended_, [this](std::uint64_t number) {
    auto& gone = clients_.at(number);
    if (gone.has_backlog() || gone.opening > 0) return false;
    core_.drop_watcher(number);
    core_.remove(gone);
    clients_.erase(number);
    return true;
  });
  auto turn = core_.take_turn({});
  // A recipe's caller waits for the disk anyway. Other local clients may share this thread with
  // actors that do not.
  turn.opens.disk_bound = turn.readers_wait = false;
  turn.writes.disk_bound = std::ranges::all_of(turn.writes.requests, [](const auto& request) {
    return std::holds_alternative<decide_op>(request.op);
  });
  sender_.send(turn);
}

void local_gateway::guard_mount(role::coordinator::guard_mount& message) {
  auto* const owner = find(message.client);
  if (!owner) return;
  owner->is_recipe = true;
  owner->policy_listener = std::move(message.policy_listener);
  if (owner->policy_listener)
    owner->policy_listener.send(role::coordinator::policy_changed{policy_});
  // With another actor in between, the message could overtake the client's other answers.
  if (message.txn_listener.pointer() == owner->handle.pointer()) {
    owner->changes.emplace([to = std::move(message.txn_listener)](auto&& applied) {
      to.send(std::forward<decltype(applied)>(applied));
    });
  }
  tree_.send(
      role::tree::guard_mount{std::move(message.mount), std::move(message.guard), message.limits});
}

void local_gateway::read(role::coordinator::read& message) {
  auto* asking = find(message.client);
  if (!asking || waits(message)) return;
  if (stopping_ || !core_.server().serving || pending_.size() >= max_waiting_) {
    read_result refused;
    refused.error = error_code::throttled;
    refuse(*asking,
           role::coordinator::read_done{message.token, core_.applied(), std::move(refused)});
    return;
  }
  auto& request = core_.read(*asking, message.session, message.who);
  auto& waiting = pending_[request.sequence];
  waiting = {message.client, message.token, kind::read, 0, {}, {}};
  if (concerns_watches(message.op)) {
    waiting.watch = message.op;
    asking->watches_as = message.who;
  }
  request.op = std::move(message.op);
}

void local_gateway::client_down(const caf::down_msg& message) {
  for (auto& [number, one] : clients_) {
    if (!one.handle || one.handle.pointer()->address() != message.source) continue;
    caf_requests_.fail(number);
    forget_reads(number);
    turns_.remove(number);
    for (const auto session : one.held_sessions())
      close_session(one, session);
    one.handle.reset();
    one.policy_listener.reset();
    one.changes.reset();
    one.later.clear();
    ended_.push_back(number);
    core_.want_turn();
    if (stopping_ && all_answered()) finish();
    return;
  }
}

/// The tree drops those that are parked with the watches of their client, and answers nobody.
void local_gateway::forget_reads(std::uint64_t number) {
  std::erase_if(pending_, [number](const auto& entry) {
    return entry.second.kind == kind::read && entry.second.client == number;
  });
}

void local_gateway::close_session(client& owner, session_id session) {
  // Nobody is told the outcome, but a stop waits for it.
  pending_[core_.write(owner, session, {}, 0, close_session_op{})] = {0, 0, kind::write, 1, {}, {}};
}

// ------------------------------------------------------------------ upkeep

void local_gateway::keep_alive() {
  for (const auto& [number, one] : clients_) {
    for (const auto session : one.held_sessions())
      core_.touch(session);
  }
  timer_ = timers_.after(touch_interval_, [this] { keep_alive(); });
}

void local_gateway::report_status(std::uint64_t token) {
  std::size_t sessions = 0;
  for (const auto& [number, one] : clients_)
    sessions += one.held_sessions().size();
  supervisor_.send(
      role::component::status_report{token,
                                     number_,
                                     {{"clients", std::to_string(clients_.size())},
                                      {"sessions", std::to_string(sessions)},
                                      {"requests_outstanding", std::to_string(pending_.size())}}});
}

}  // namespace troupe::local
