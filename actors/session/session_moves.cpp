// Sessions that clients go on with, here or at another server.
#include <algorithm>
#include <set>
#include <utility>

#include <troupe/base/session_password.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/session/core/lost_zxids.hpp"
#include "actors/session/session_actor.hpp"

namespace troupe::session {

namespace {

/// More are not kept while a new leader gets ready; their clients ask again. Correct servers have
/// at most one for each connection.
constexpr std::size_t most_early_claims = 100'000;

}  // namespace

void session_actor::resume(const role::session::resume& message) {
  // A wrong password and a session that is gone have one answer, as in ZooKeeper: a client can only
  // begin anew. Ids are no secret. The key of passwords comes with the first session of all, which
  // may be on its way here: then only the leader knows whether there is one.
  const bool may_be_right =
      imported_.contains(message.session)
          ? !message.refuse_imported && is_session_password({}, message.session, message.password)
          : !knows_passwords() || is_session_password(secret_, message.session, message.password);
  if (!may_be_right) return refuse(message);
  for (const auto seen : message.seen)
    if (is_lost(seen, restores_)) return expire_after_restore(message, seen);
  if (message.verify_only) return verify(message);
  if (decides()) return resume_here(message);
  if (can_renew_in_place(message)) return renew_in_place(message);
  const auto asked = waiting_.emplace(++last_claim_, message).first;
  if (!serving_) return;
  ask_leader({*asked});
  if (message.wants_notice) send_notice(message);
}

/// A ZooKeeper leader, which a trial follows, gets heartbeats only with the next ping. A leader
/// that cannot write keeps an expiring session only for an ordinary resume.
bool session_actor::can_renew_in_place(const role::session::resume& message) const {
  if (!message.is_heartbeat || !serving_ || !writable_ || is_trial_ || !knows_passwords())
    return false;
  const auto* known = deadlines_.find(message.session);
  return known != nullptr && known->timeout == negotiate(message.timeout);
}

/// The leader restarts the timeout at the report, and then confirms that the session is alive.
/// Neither message changes the owner, so both overtake large writes, and so does the answer.
void session_actor::renew_in_place(role::session::resume message) {
  touch({{message.session}});
  tell_leader();
  message.check_only = true;
  ask_leader({*waiting_.emplace(++last_claim_, std::move(message)).first});
}

/// The report may have been lost with the answer, so these become ordinary resumes. They get new
/// tokens, because an answer to the earlier question would move no session.
void session_actor::abandon_renewals() {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    const auto current = next++;
    if (!current->second.is_heartbeat || !current->second.check_only) continue;
    auto entry = waiting_.extract(current);
    entry.key() = ++last_claim_;
    entry.mapped().check_only = false;
    waiting_.insert(std::move(entry));
  }
}

const session_record* session_actor::find_verified(session_id session) const {
  return knows_passwords() || imported_.contains(session) ? deadlines_.find(session) : nullptr;
}

/// `resume` has found no fault with the password and the client's zxids. The gateway's request may
/// now reach the leader before the resume, so nothing else may depend on the resume's effects.
void session_actor::send_notice(const role::session::resume& message) {
  const auto* known = find_verified(message.session);
  if (!known || known->timeout != negotiate(message.timeout) || is_trial_) return;
  if (const auto lane = lanes_.find(message.lane); lane != lanes_.end())
    lane->second.send(role::session::resumed{message.sequence, false, {}, {}, {}, true});
}

/// The client may believe that it holds a lock which the restored tree lacks. If the close fails,
/// the session ends by its timeout, because its client no longer renews it.
void session_actor::expire_after_restore(const role::session::resume& message, zxid lost) {
  refuse(message);
  if (!serving_ || !find_verified(message.session)) return;
  if (const auto left_out = expiry_lines_.take(clock_.uptime())) {
    sdk::log::info("session_saw_lost_writes", {{"session", to_string(message.session)},
                                               {"client_zxid", to_string(lost)},
                                               {"left_out", *left_out}});
  }
  role::broadcast::submit submit;
  auto& request = submit.requests.emplace_back();
  request.session = message.session;
  request.op = close_session_op{close_cause::expired};
  broadcast_.send(std::move(submit));
}

void session_actor::verify(const role::session::resume& message) {
  const auto* known = find_verified(message.session);
  if (!known) return refuse(message);
  if (const auto lane = lanes_.find(message.lane); lane != lanes_.end()) {
    lane->second.send(role::session::resumed{message.sequence, true, message.session,
                                             known->timeout, message.password});
  }
}

/// Answers a `check_only` whose session is alive. Its timeout has not changed, so the client must
/// not count on a longer one than it has now.
void session_actor::confirm(const role::session::resume& message) {
  auto timeout = negotiate(message.timeout);
  if (const auto* known = deadlines_.find(message.session); known && !known->closing)
    timeout = std::min(timeout, known->timeout);
  if (const auto lane = lanes_.find(message.lane); lane != lanes_.end())
    lane->second.send(
        role::session::resumed{message.sequence, true, message.session, timeout, message.password});
}

void session_actor::resume_here(const role::session::resume& message) {
  const auto* known = deadlines_.find(message.session);
  if (!known && ensemble_) {
    // Another leader may have made it since, so a quorum has to say that there was none.
    const auto token = waiting_.emplace(++last_claim_, message).first->first;
    return broadcast_.send(role::broadcast::answer_claims{server_, {{token, false, {}}}});
  }
  if (!known) return refuse(message);
  const auto wanted = message.check_only ? session_claim::only_asks : negotiate(message.timeout);
  if (waits_for_history(server_, {last_claim_ + 1, message.session, wanted})) {
    waiting_.emplace(++last_claim_, message);
    return;
  }
  if (message.check_only) return confirm(message);
  const auto former = deadlines_.resume(message.session, {server_, message.lane}, clock_.uptime());
  if (ensemble_) hand_over(message.session, former.server, server_);
  accept(message, known->timeout, former);
}

void session_actor::accept(const role::session::resume& message, milliseconds timeout,
                           session_owner former) {
  ++resumed_;
  tell_lanes(message.session, former, message.lane);
  if (const auto lane = lanes_.find(message.lane); lane != lanes_.end())
    lane->second.send(
        role::session::resumed{message.sequence, true, message.session, timeout, message.password});
}

void session_actor::refuse(const role::session::resume& message) {
  const auto lane = lanes_.find(message.lane);
  if (lane == lanes_.end()) return;
  role::session::resumed answer;
  answer.sequence = message.sequence;
  lane->second.send(std::move(answer));
}

/// Many clients may go at once, and many may wait.
void session_actor::withdraw(const role::session::withdraw& message) {
  const std::set<std::uint64_t> gone{message.sequences.begin(), message.sequences.end()};
  std::erase_if(waiting_, [&](const auto& one) {
    return one.second.lane == message.lane && gone.contains(one.second.sequence);
  });
}

/// Nobody has told who opened a session, so without a former owner every other lane may have it.
void session_actor::tell_lanes(session_id session, session_owner former, std::uint32_t but) {
  const bool known = former.server == server_ && former.lane != 0;
  for (const auto& [number, lane] : lanes_)
    if (number != but && (!known || number == former.lane))
      lane.send(role::session::moved{session});
}

// ----------------------------------------------------------- who has to ask

void session_actor::ask_leader(const std::map<std::uint64_t, role::session::resume>& all) {
  if (all.empty()) return;
  role::broadcast::ask_leader question;
  for (const auto& [token, one] : all) {
    // Whose password cannot be checked yet takes no session from anybody.
    const bool only_asks = one.check_only || !knows_passwords();
    const auto timeout = only_asks ? session_claim::only_asks : negotiate(one.timeout);
    question.claims.push_back({token, one.session, timeout});
  }
  broadcast_.send(std::move(question));
}

/// Answers may have been lost with the leader, so all that wait are asked for again; the second
/// answer to a question finds nobody.
void session_actor::go_on_with_resumes() {
  // Who asked has lost this leader, and asks the next one. This server's own begin anew.
  held_claims_.clear();
  abandon_renewals();
  if (!serving_) early_claims_.clear();
  if (!leading_) {
    if (serving_ && ensemble_) ask_leader(waiting_);
    return;
  }
  resume_again();
  for (const auto& one : std::exchange(early_claims_, {}))
    claims_asked(one);
}

void session_actor::resume_again() {
  for (const auto& [token, one] : std::exchange(waiting_, {}))
    resume(one);
}

void session_actor::claims_answered(const role::broadcast::claims_answered& message) {
  for (const auto& answer : message.answers) {
    // The password still has to be checked, whatever the leader took the question for.
    if (answer.alive && !knows_passwords()) continue;
    const auto asked = waiting_.extract(answer.token);
    if (asked.empty()) continue;
    const auto& one = asked.mapped();
    if (!answer.alive)
      refuse(one);
    else if (one.check_only)
      confirm(one);
    else
      accept(one, answer.timeout, deadlines_.moved(one.session, {server_, one.lane}));
  }
}

void session_actor::sessions_moved(const role::broadcast::sessions_moved& message) {
  for (const auto session : message.sessions)
    tell_lanes(session, deadlines_.moved(session, {}));
}

// ------------------------------------------------------------- who is asked

void session_actor::claims_asked(const role::broadcast::claims_asked& message) {
  if (!leading_) {
    if (early_claims_.size() < most_early_claims) early_claims_.push_back(message);
    return;
  }
  role::broadcast::answer_claims answer;
  answer.to = message.from;
  for (const auto& claim : message.claims)
    if (const auto judged = judge(message.from, claim)) answer.answers.push_back(*judged);
  if (!answer.answers.empty()) broadcast_.send(std::move(answer));
}

std::optional<claim_answer> session_actor::judge(server_id from, const session_claim& claim) {
  const auto* known = deadlines_.find(claim.session);
  if (!known) return claim_answer{claim.token, false, {}};
  if (waits_for_history(from, claim)) return std::nullopt;
  if (claim.timeout == session_claim::only_asks)
    return claim_answer{claim.token, true, claim.timeout};
  const auto former = deadlines_.resume(claim.session, {from, 0}, clock_.uptime());
  hand_over(claim.session, former.server, from);
  if (former.server == server_ || former.server == server_id{}) tell_lanes(claim.session, former);
  return claim_answer{claim.token, true, known->timeout};
}

/// What a client is told, no lost leader may take back: every later one must give the session the
/// time that its client is promised, and one that is closing would live on there. While nothing can
/// be logged, neither happens: clients go on with the session as it is.
///
/// One change at a time, in the order in which clients came: whoever came last must not be told a
/// timeout that an earlier wish changes afterwards.
bool session_actor::waits_for_history(server_id from, const session_claim& claim) {
  if (!writable_) return false;
  const auto& known = *deadlines_.find(claim.session);
  const bool only_asks = claim.timeout == session_claim::only_asks;
  const auto timeout = only_asks ? known.timeout : negotiate(claim.timeout);
  const bool is_first = !held_claims_.contains(claim.session);
  if (is_first && !known.closing && known.timeout == timeout) return false;
  held_claims_[claim.session].push_back({from, {claim}});
  if (known.closing) return true;
  deadlines_.touch(claim.session, clock_.uptime());
  if (!is_first) return true;
  role::broadcast::submit submit;
  auto& request = submit.requests.emplace_back();
  request.session = claim.session;
  request.op = create_session_op{timeout};
  broadcast_.send(std::move(submit));
  return true;
}

/// The session has another timeout, or is gone.
void session_actor::judge_again(session_id session) {
  const auto due = held_claims_.extract(session);
  if (due.empty()) return;
  for (const auto& one : due.mapped()) {
    if (one.from != server_)
      claims_asked(one);
    else if (const auto own = waiting_.extract(one.claims.front().token); !own.empty())
      resume(own.mapped());
  }
}

/// Before the client hears that it may go on: what it left behind in its old server must not be
/// done after what comes now.
void session_actor::hand_over(session_id session, server_id former, server_id to) {
  tree_.send(role::tree::session_owned{session, to});
  if (former != to && former != server_)
    broadcast_.send(role::broadcast::tell_moved{session, former, to});
}

}  // namespace troupe::session
