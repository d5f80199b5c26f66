// Which sessions the leader gives up, and when.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include <troupe/sdk/log.hpp>

#include "actors/session/session_actor.hpp"

namespace troupe::session {

namespace log = sdk::log;

namespace {

/// A hundred thousand clients may vanish at once. Others have their turns between such pieces.
constexpr std::size_t most_closed_at_once = 512;

}  // namespace

/// A leader looks at every tick, as long as there are sessions.
void session_actor::schedule() {
  if (!leading_ || deadlines_.size() == 0) return timer_.reset();
  if (timer_) return;
  const auto now = clock_.uptime();
  timer_due_ = deadlines_.round_up(now + nanoseconds{1});
  timer_ = timers_.after(timer_due_ - now, [this] {
    timer_.reset();
    expire_due();
    schedule();
  });
}

void session_actor::expire_due() {
  // Who pings in time can spare an eighth of its timeout. Turns of a busy server may well take
  // longer than a short tick, and if all of them counted as pauses, no session would ever end.
  const auto late = clock_.uptime() - timer_due_;
  if (late > std::max<nanoseconds>(tick_, shortest_ / 8)) return held_up(late);
  // While the leader has no proof of a quorum, no member answers heartbeats.
  if (valid_until_ && timer_due_ > valid_until_->load(std::memory_order_relaxed))
    return deadlines_.postpone(timer_due_, tick_);
  if (ensemble_) return ask_who_is_heard();
  close_all(deadlines_.expire(timer_due_));
}

/// What clients sent meanwhile is still unread, and who found nobody listening comes again. So that
/// time does not count, nor does the tick in which it began.
void session_actor::held_up(nanoseconds late) {
  const auto held = std::chrono::duration_cast<milliseconds>(late);
  log::warning(
      "sessions_held",
      {{"held_ms", held.count()},
       {"reason", "the server was paused, suspended or overloaded; session deadlines are extended "
                  "by at least held_ms; check the machine's load and swapping"}});
  deadlines_.postpone(timer_due_, late + tick_);
}

/// A member that is cut off goes on answering its clients until it notices, and nothing that it
/// heard arrives here. So before a session is given up, the broadcast is asked who is heard.
void session_actor::ask_who_is_heard() {
  if (asking_) return;
  asking_ = true;
  asked_ = timer_due_;
  broadcast_.send(role::broadcast::inspect{self<role::broadcast::asker>(), 0});
}

/// Members tell within half a tick whom they heard of. Who has just come back tells of the time
/// before as soon as it can.
void session_actor::listen(const role::broadcast::inspection& around) {
  for (const auto* const all : {&around.voters, &around.observers})
    for (const auto& [server, address] : *all)
      if (server != server_) hearsay_.has(server);
  for (const auto& host : around.session_hosts) {
    hearsay_.heard(host.server, host.heard_at);
    if (const auto previous = hearsay_.forgot(host.server, host.forgotten_until))
      deadlines_.extend_forgotten(host.server, *previous, host.forgotten_until);
  }
  for (const auto& one : around.learners) {
    if (!one.synced || one.synced_for < tick_) continue;
    // A plugin's broadcast may report neither hosts nor the age of pings.
    if (around.session_hosts.empty()) hearsay_.heard(one.server, asked_ - one.silence);
    hearsay_.told(one.server, asked_ - std::max(one.silence, one.ping_age) - tick_ / 2);
  }
}

/// Judged as of the question. What clients sent since then waits behind this answer, or is unread.
void session_actor::expire_unheard(const role::broadcast::inspection& around) {
  asking_ = false;
  if (!leading_) return;
  listen(around);
  const auto heard_until = [&](session_id session, session_owner owner, monotonic_time gone) {
    // What is left of an expired session has no client.
    if (owner.server == server_ || opened_at(session) == server_id{}) return asked_;
    // If the server is not known, because this leader is new, it may be any.
    return hearsay_.until(owner.server, asked_, gone);
  };
  close_all(deadlines_.expire(asked_, heard_until, unnoticed_));
}

void session_actor::close_all(const std::vector<session_id>& expired) {
  if (const auto left_out = expiry_lines_.take_left_out(clock_.uptime())) {
    log::info("session_expired", {{"left_out", *left_out}});
  }
  role::broadcast::submit submit;
  for (const auto session : expired) {
    const auto& record = *deadlines_.find(session);
    // Asked for again after a refusal, it is no news.
    if (record.reports == 1) {
      ++expired_;
      if (const auto left_out = expiry_lines_.take(clock_.uptime())) {
        log::info("session_expired", {{"session", to_string(session)},
                                      {"timeout_ms", record.timeout.count()},
                                      {"left_out", *left_out}});
      }
    }
    role::tree::request request;
    request.session = session;
    request.op = close_session_op{close_cause::expired};
    submit.requests.push_back(std::move(request));
    if (submit.requests.size() == most_closed_at_once) broadcast_.send(std::exchange(submit, {}));
  }
  if (!submit.requests.empty()) broadcast_.send(std::move(submit));
}

}  // namespace troupe::session
