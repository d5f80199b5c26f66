#include "actors/session/session_actor.hpp"

#include <algorithm>
#include <utility>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/reconfigure.hpp>

namespace troupe::session {

namespace log = sdk::log;

namespace {

/// By their numbers.
constexpr close_cause all_close_causes[] = {close_cause::client, close_cause::expired,
                                            close_cause::administrator};

}  // namespace

session_actor::session_actor(caf::actor_config& config, sdk::reactor_unit& home,
                             sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")),
      tree_(context.wire<role::tree::actor>("tree")), clock_(context.ports.clock),
      timers_(context.ports.timers), server_(context.deployment.server),
      tick_(context.options.duration("tick")),
      shortest_(context.options.milliseconds("timeout.min")),
      longest_(context.options.milliseconds("timeout.max")), ids_(context.deployment.server),
      deadlines_(tick_), open_now_(context.metrics->gauge(
                             "troupe_session_open", "Sessions whose timeout this server tracks.")),
      opened_total_(
          context.metrics->counter("troupe_session_opened_total", "Requests for a new session.")),
      resumed_total_(context.metrics->counter("troupe_session_resumed_total",
                                              "Sessions resumed on a new connection.")) {
  for (const auto cause : all_close_causes) {
    closed_.push_back(context.metrics->counter("troupe_session_closed_total",
                                               "Sessions that ended, by cause.",
                                               {{"cause", std::string{to_string(cause)}}}));
  }
}

caf::behavior session_actor::make_behavior() {
  return handlers<role::component::actor, role::session::actor, role::tree::session_listener,
                  role::broadcast::listener, role::broadcast::touch_listener,
                  role::broadcast::asker>(
      [this](const role::session::touch& m) { touch(m); },
      [this](const role::tree::session_changes& m) { sessions_changed(m); },
      [this](const role::session::open& m) { open(m); },
      [this](const role::session::resume& m) { resume(m); },
      [this](const role::session::withdraw& m) { withdraw(m); },
      [this](const role::session::inspect& m) { inspect(m); },
      [this](const role::session::attach_lane& m) { lanes_[m.number] = m.lane; },
      [this](const role::broadcast::serving_changed& m) { serving_changed(m); },
      [this](const role::broadcast::touch& m) { touch({m.sessions}); },
      [this](const role::broadcast::claims_asked& m) { claims_asked(m); },
      [this](const role::broadcast::claims_answered& m) { claims_answered(m); },
      [this](const role::broadcast::sessions_moved& m) { sessions_moved(m); },
      [this](const role::broadcast::inspection& m) { expire_unheard(m); },
      [this](const sdk::reconfigure& m) { longest_ = m.options.milliseconds("timeout.max"); },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) {
        // Once this server is back, the leader takes its word for everything before.
        if (heard_timer_) tell_leader();
        timer_.reset();
        finish();
      },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

void session_actor::on_exit() {
  timer_.reset();
  heard_timer_.reset();
  lanes_.clear();
}

void session_actor::start() {
  tree_.send(role::tree::attach_sessions{self<role::tree::session_listener>()});
  broadcast_.send(role::broadcast::attach{self<role::broadcast::listener>()});
  broadcast_.send(role::broadcast::attach_touches{self<role::broadcast::touch_listener>()});
  report_ready();
}

void session_actor::serving_changed(const role::broadcast::serving_changed& message) {
  using role::broadcast::server_mode;
  if (message.is_renewal) return;
  const bool begins = message.leading && !leading_;
  unnoticed_ = std::max<nanoseconds>(shortest_, message.unnoticed);
  if (serving_ && !message.serving) repeat_unconfirmed();
  if (!serving_ && message.serving) serves_since_ = clock_.uptime();
  valid_until_ = message.valid_until;
  serving_ = message.serving;
  leading_ = message.leading;
  writable_ = message.writable;
  is_trial_ = message.trial != nullptr;
  ensemble_ = ensemble_ || is_trial_ ||
              (message.mode != server_mode::starting && message.mode != server_mode::standalone);
  // While nobody led, no touch could arrive: every session begins again with its full timeout.
  if (begins) {
    deadlines_.restart_all(clock_.uptime());
    hearsay_.begin(clock_.uptime());
  }
  go_on_with_resumes();
  if (leading_)
    heard_.clear();
  else if (serving_)
    tell_new_leader();
  schedule();
}

/// Recent heartbeats may have been lost with the link. And if this server led, the next leader may
/// have begun before them. The next report has them again.
///
/// A proof shows that the leader has had all reports up to `unnoticed_` before its end. After a
/// shorter time of serving, even the first report may be lost, with the heartbeats in it.
void session_actor::repeat_unconfirmed() {
  auto end = clock_.uptime();
  if (valid_until_) end = std::min(end, valid_until_->load(std::memory_order_relaxed));
  const auto confirmed = end - unnoticed_ - tick_;
  if (!unconfirmed_since_ || confirmed >= serves_since_) unconfirmed_since_ = confirmed;
  const auto recent = deadlines_.heard_since(*unconfirmed_since_);
  heard_.insert(heard_.end(), recent.begin(), recent.end());
}

void session_actor::sessions_changed(const role::tree::session_changes& message) {
  if (message.reset) {
    deadlines_.clear();
    restores_ = message.restores;
  }
  // Troupe sets the key with its first transaction, so a session from before it is ZooKeeper's.
  const bool are_imported = message.reset && message.secret.empty();
  if (are_imported) imported_.clear();
  if (!message.secret.empty() && message.secret != secret_) {
    secret_ = message.secret;
    resume_again();
  }
  const auto now = clock_.uptime();
  for (const auto& change : message.changes) {
    if (const auto* one = std::get_if<role::tree::session_changes::opened>(&change)) {
      if (are_imported) imported_.insert(one->session);
      if (deadlines_.find(one->session)) {
        deadlines_.retimed(one->session, one->timeout);
        judge_again(one->session);
        continue;
      }
      const bool is_new = leading_ && ensemble_ && !message.reset;
      deadlines_.opened(one->session, one->timeout, now,
                        is_new ? opened_at(one->session) : server_id{});
    } else {
      const auto& closed = std::get<role::tree::session_changes::closed>(change);
      if (const auto cause = static_cast<std::size_t>(closed.cause); cause < closed_.size()) {
        closed_[cause].add();
      }
      imported_.erase(closed.session);
      deadlines_.closed(closed.session);
      judge_again(closed.session);
    }
  }
  schedule();
}

// ------------------------------------------------------------ from gateways

milliseconds session_actor::negotiate(milliseconds wanted) const {
  return std::clamp(wanted, shortest_, longest_);
}

void session_actor::open(const role::session::open& message) {
  role::broadcast::submit submit;
  submit.disk_bound = message.disk_bound;
  submit.requests.reserve(message.sessions.size());
  for (const auto& wish : message.sessions) {
    ++opened_;
    auto& request = submit.requests.emplace_back();
    request.origin = wish.origin;
    request.session = ids_.next(wish.origin.start);
    request.who = wish.caller;
    request.op = create_session_op{negotiate(wish.timeout)};
  }
  broadcast_.send(std::move(submit));
}

void session_actor::touch(const role::session::touch& message) {
  const auto now = clock_.uptime();
  for (const auto session : message.sessions)
    deadlines_.touch(session, now);
  if (leading_) return;
  heard_.insert(heard_.end(), message.sessions.begin(), message.sessions.end());
  tell_leader_later();
}

/// Also that it heard of nobody: the leader waits for this word. There may have been none for long,
/// and who was silent since then for its whole timeout is no news.
void session_actor::tell_new_leader() {
  std::erase_if(heard_, [this, now = clock_.uptime()](session_id session) {
    const auto* one = deadlines_.find(session);
    return one && now - one->since > one->timeout;
  });
  tell_leader();
}

/// Many touches of a session within half a tick are one for the leader, which counts in ticks.
void session_actor::tell_leader_later() {
  if (heard_timer_) return;
  heard_timer_ = timers_.after(tick_ / 2, [this] { tell_leader(); });
}

void session_actor::tell_leader() {
  heard_timer_.reset();
  std::sort(heard_.begin(), heard_.end());
  heard_.erase(std::unique(heard_.begin(), heard_.end()), heard_.end());
  // Without a leader they are kept for the next one.
  if (!serving_ && ensemble_) return;
  broadcast_.send(role::broadcast::touch{std::exchange(heard_, {})});
}

// ----------------------------------------------------------------- status

void session_actor::inspect(const role::session::inspect& message) {
  const auto lane = lanes_.find(message.lane);
  if (lane == lanes_.end()) return;
  role::session::inspection answer;
  answer.token = message.token;
  answer.tick = std::chrono::duration_cast<milliseconds>(tick_);
  answer.shortest_timeout = shortest_;
  answer.longest_timeout = longest_;
  const auto now = clock_.uptime();
  answer.truncated = deadlines_.size() > message.most;
  for (const auto& [session, deadline] : deadlines_.list(message.most)) {
    answer.deadlines.emplace_back(session,
                                  std::chrono::duration_cast<milliseconds>(deadline - now));
  }
  lane->second.send(std::move(answer));
}

void session_actor::report_status(std::uint64_t token) {
  open_now_.set(std::uint64_t{deadlines_.size()});
  opened_total_.advance_to(opened_);
  resumed_total_.advance_to(resumed_);
  supervisor_.send(role::component::status_report{token,
                                                  number_,
                                                  {{"sessions", std::to_string(deadlines_.size())},
                                                   {"opened_total", std::to_string(opened_)},
                                                   {"resumed_total", std::to_string(resumed_)},
                                                   {"expired_total", std::to_string(expired_)}}});
}

}  // namespace troupe::session
