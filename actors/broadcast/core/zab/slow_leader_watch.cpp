#include "actors/broadcast/core/zab/slow_leader_watch.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

slow_leader_watch::slow_leader_watch(const common& shared, const std::set<server_id>& links)
    : shared_(shared), links_(links), ticked_at_(shared.now) {
  restart_wait();
}

void slow_leader_watch::restart_wait() {
  slow_since_ = shared_.now + max_pong_age();
  prompt_voters_.clear();
}

/// A slow link can break again and again, so a return to the same leader continues the wait.
void slow_leader_watch::began_to_follow(server_id leader) {
  followed_at_ = shared_.now;
  if (std::exchange(followed_, leader) != leader) restart_wait();
}

bool slow_leader_watch::tick(const standing& own) {
  const auto now = shared_.now;
  if (was_paused() || own.leader == shared_.fixed.self) restart_wait();
  ticked_at_ = now;
  if (now >= doubled_until_) doublings_ = 0;
  if (doublings_ == 0 && links_.contains(replaced_)) replaced_ = {};
  if (const auto prompt_until = own.answered_at + max_pong_age(); now <= prompt_until)
    slow_since_ = std::max(slow_since_, prompt_until);
  if (now <= slow_since_ || own.leader == server_id{}) {
    prompt_voters_.clear();
    return false;
  }
  if (is_overdue(own) && has_prompt_quorum()) {
    replace(own.leader);
    return true;
  }
  if (now >= ask_at_) ask(own.leader);
  return false;
}

/// A member that has just returned to its leader first needs time to measure a round trip.
bool slow_leader_watch::is_overdue(const standing& own) const noexcept {
  const bool has_measured =
      own.leader == server_id{} || shared_.now - followed_at_ >= shared_.fixed.sync_limit;
  return own.is_healthy && shared_.members.voters().is_voter(shared_.fixed.self) && has_measured &&
         !was_paused() && shared_.now - slow_since_ >= wait();
}

/// One prompt answer is not enough. If all links recover together, it can arrive before the first
/// prompt ping does.
bool slow_leader_watch::has_prompt_quorum() const {
  std::vector<server_id> overdue{shared_.fixed.self};
  for (const auto& [id, voter] : prompt_voters_) {
    const bool is_prompt = links_.contains(id) && voter.heard_at - voter.since >= max_pong_age() &&
                           shared_.now - voter.heard_at <= max_round_trip();
    if (is_prompt && voter.is_overdue) overdue.push_back(id);
  }
  return shared_.members.voters().is_quorum(overdue);
}

void slow_leader_watch::ask(server_id leader) {
  ask_at_ = shared_.now + shared_.fixed.ping_period();
  const leader_complaint question{complaint_kind::question, leader, shared_.now,
                                  shared_.epochs.accepted};
  for (const auto peer : links_) {
    if (peer != leader && shared_.members.voters().is_voter(peer))
      shared_.send(peer, 0, leader_complaint{question}, true);
  }
}

bool slow_leader_watch::received(server_id from, const leader_complaint& message,
                                 const standing& own) {
  if (message.leader == server_id{}) return false;
  if (message.kind == complaint_kind::replacement) return take_replacement(message, own);
  if (message.kind == complaint_kind::question) {
    shared_.send(
        from, 0,
        leader_complaint{answer_to(message, own), message.leader, message.asked_at, message.epoch},
        true);
  } else if (message.leader == own.leader) {
    record_answer(from, message);
  }
  return false;
}

complaint_kind slow_leader_watch::answer_to(const leader_complaint& question,
                                            const standing& own) const {
  // A voter that cannot even join the slow leader may be needed for the quorum.
  if (own.leader == question.leader || own.leader == server_id{})
    return is_overdue(own) ? complaint_kind::agreement : complaint_kind::disagreement;
  // A quorum has promised a later epoch, so the asking server's leader has been replaced already.
  return shared_.epochs.current > question.epoch ? complaint_kind::replacement
                                                 : complaint_kind::disagreement;
}

void slow_leader_watch::record_answer(server_id from, const leader_complaint& answer) {
  const auto now = shared_.now;
  if (answer.asked_at > now || now - answer.asked_at > max_round_trip()) {
    prompt_voters_.erase(from);
    return;
  }
  auto& voter = prompt_voters_.try_emplace(from, prompt_voter{now, now}).first->second;
  if (now - std::exchange(voter.heard_at, now) > max_round_trip()) voter.since = now;
  voter.is_overdue = answer.kind == complaint_kind::agreement;
}

/// The slow leader gets the message too, so that all members agree on the next wait.
void slow_leader_watch::replace(server_id leader) {
  double_wait(static_cast<std::uint8_t>(doublings_ + 1));
  const leader_complaint message{complaint_kind::replacement, leader, shared_.now,
                                 shared_.epochs.accepted, doublings_};
  for (const auto peer : links_)
    shared_.send(peer, 0, leader_complaint{message}, true);
  avoid(leader);
}

/// A leader that a quorum leaves can commit nothing, so its other learners leave it too. The epoch
/// protects a later term of that leader from a delayed message.
bool slow_leader_watch::take_replacement(const leader_complaint& message, const standing& own) {
  const bool is_current = shared_.epochs.accepted <= message.epoch || is_overdue(own);
  double_wait(message.doublings);
  const bool is_affected = own.leader == message.leader || own.leader == server_id{};
  if (!is_current || !is_affected || message.leader == shared_.fixed.self ||
      message.leader == avoided_)
    return false;
  avoid(message.leader);
  return true;
}

void slow_leader_watch::double_wait(std::uint8_t doublings) {
  doublings_ = std::max(doublings_, std::min(doublings, max_doublings));
  doubled_until_ = shared_.now + calm_waits * wait();
}

void slow_leader_watch::avoid(server_id leader) {
  shared_.note("slow_leader",
               formatted("round trips to server {} take longer than half of sync_limit, and a "
                         "quorum elects another leader; check that server and its network",
                         leader.value));
  replaced_ = avoided_ = leader;
  avoided_until_ = shared_.now + 2 * shared_.fixed.sync_limit;
  restart_wait();
}

bool slow_leader_watch::ends_avoidance(bool is_useful) noexcept {
  if (is_useful && shared_.now < avoided_until_) return false;
  return std::exchange(avoided_, server_id{}) != server_id{};
}

}  // namespace troupe::broadcast::zab
