#include "actors/broadcast/core/zab/leading/quorum_proof.hpp"

#include <algorithm>
#include <ranges>

#include <troupe/base/check.hpp>

namespace troupe::broadcast::zab {

bool quorum_proof::extend() {
  if (!term_.established()) return false;
  TROUPE_CHECK(shared_.epochs.accepted == term_.epoch,
               "ZAB 12: a leader that has promised a later epoch gains no proof");
  const auto before = until_;
  const auto try_from = [this](monotonic_time asked_at) {
    TROUPE_CHECK(asked_at <= shared_.now, "ZAB 12: a proof starts in the past");
    const auto end = asked_at + shared_.fixed.proof_length();
    const auto has_answered = [asked_at](const learner& each) {
      return each.accepted() && each.pings.asked_at >= asked_at;
    };
    if (end > until_ && learners_.is_quorum(true, has_answered)) until_ = end;
  };
  try_from(shared_.now);  // The leader may be a quorum by itself.
  for (const auto& each : learners_.all())
    try_from(each.pings.asked_at);
  return until_ > before;
}

/// An earlier process of the learner has ended by now, and its proof may have ended sooner. A
/// server that is new to this leader may have restarted under the previous one.
void quorum_proof::joined(const learner& from) {
  if (!term_.established() || (!from.joined.has_restarted && hosts_.contains(from.id))) return;
  auto& known = host(from.id);
  known.forgotten_until = std::min(shared_.now, known.heard_at + shared_.fixed.max_unnoticed());
}

std::optional<proof_share> quorum_proof::share_with(const learner& to) {
  if (!to.pings.pong_sent_at) return std::nullopt;
  const bool may_serve = term_.established() && to.accepted();
  proof_share share{*to.pings.pong_sent_at};
  // A learner that lags this far would get its share too late. Without shares, its messages no
  // longer delay the expiry of sessions.
  const bool lags = shared_.now - to.pings.asked_at > shared_.fixed.max_unnoticed();
  if (!may_serve || lags || until_ <= shared_.now) return share;
  share.remaining = until_ - shared_.now;
  auto& known = host(to.id);
  known.heard_at = std::max(known.heard_at, to.heard_at);
  return share;
}

std::vector<host_overview> quorum_proof::hosts() const {
  const auto all = std::views::values(hosts_);
  return {all.begin(), all.end()};
}

host_overview& quorum_proof::host(server_id server) {
  return hosts_.try_emplace(server, host_overview{server, established_at_, {}}).first->second;
}

}  // namespace troupe::broadcast::zab
