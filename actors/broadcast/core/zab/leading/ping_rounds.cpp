#include "actors/broadcast/core/zab/leading/ping_rounds.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::broadcast::zab {

ping_rounds::ping_rounds(const common& shared, const leader_term& term, learner_table& learners,
                         std::function<void(std::uint64_t)> on_confirmed)
    : shared_(shared), term_(term), learners_(learners), on_confirmed_(std::move(on_confirmed)),
      pinged_at_(shared.now) {}

bool ping_rounds::holds_lease() const {
  if (shared_.fixed.lease == nanoseconds{0} || !term_.established()) return false;
  return learners_.is_quorum(true, [this](const learner& each) {
    return each.accepted() && shared_.now < each.pings.granted_until;
  });
}

bool ping_rounds::is_confirmed_by(server_id sender) const {
  const auto* const from = learners_.find(sender);
  if (!term_.established() || from == nullptr || !from->votes || !from->accepted()) return false;
  TROUPE_CHECK(shared_.epochs.accepted == term_.epoch,
               "ZAB 10: a leader that has promised a later epoch confirms no sync");
  return learners_.is_quorum(true, [from](const learner& each) { return &each == from; });
}

bool ping_rounds::is_responsive(const learner& subject) const noexcept {
  return subject.pings.answered >= probe_.round && subject.durable >= probe_.committed;
}

std::uint64_t ping_rounds::request_round() {
  requested_ = last_ + 1;
  if (confirmed_ == last_) ping_all();
  return requested_;
}

void ping_rounds::ping_all() {
  pinged_at_ = shared_.now;
  times_.sent(++last_, shared_.now);
  for (const auto& each : learners_.all()) {
    TROUPE_CHECK(each.pings.answered < last_, "ZAB 10: no answer precedes its ping");
    send_ping(each);
  }
  confirm_if_answered(last_);  // The leader may be a quorum by itself.
}

/// A ping to an accepted learner depends on no earlier message, so it need not wait behind them.
void ping_rounds::send_ping(const learner& to) {
  const auto share = proof_.share_with(to);
  learners_.send(to, ping{last_, share, shared_.log.last()}, share && to.accepted());
}

void ping_rounds::extend_proof() {
  if (proof_.extend()) shared_.out.emplace_back(effect::proven{proof_.until()});
}

void ping_rounds::joined(learner& from) {
  from.pings.first = last_ + 1;
  from.pings.asked_at = shared_.now;
  proof_.joined(from);
}

void ping_rounds::accepted(learner& from, const leader_accepted& message) {
  from.pings.pong_sent_at = std::max(from.pings.pong_sent_at, std::optional{message.sent_at});
  extend_proof();
}

void ping_rounds::established() {
  proof_.established();
  proof_.extend();
}

void ping_rounds::ping_if_requested() {
  if (requested_ > last_) ping_all();
}

void ping_rounds::tick() {
  const auto& fixed = shared_.fixed;
  // The next tick must not be too late for a quarter of `sync_limit`.
  const auto period = std::min(fixed.ping_period(), fixed.sync_limit / 4 - fixed.tick_interval());
  extend_proof();
  if (shared_.now - pinged_at_ >= period) ping_all();
  auto oldest = last_;
  for (const auto& each : learners_.all())
    oldest = std::min(oldest, std::max(each.pings.answered, each.pings.first - 1));
  times_.forget_before(oldest);
  if (shared_.now - next_probe_.at >= shared_.fixed.ping_interval)
    probe_ = std::exchange(next_probe_, {last_, shared_.log.committed(), shared_.now});
}

bool ping_rounds::answered(learner& from, const pong& answer) {
  if (answer.number > last_) {
    learners_.drop(from, bug_reason("the learner answered a ping that was not sent"));
    return false;
  }
  auto& pings = from.pings;
  pings.may_lead = !answer.declines_lead;
  pings.answered = std::max(pings.answered, answer.number);
  pings.pong_sent_at = std::max(pings.pong_sent_at, std::optional{answer.sent_at});
  // A lease and a proof count from before the ping left, however late the answer comes.
  const auto sent_at = times_.find(answer.number);
  if (!sent_at) return true;
  TROUPE_CHECK(*sent_at <= shared_.now, "ZAB 10: a lease starts in the past");
  if (answer.bound > nanoseconds{0}) {
    const auto length = usable(std::min(answer.bound, longest_lease));
    pings.granted_until = std::max(pings.granted_until, *sent_at + length);
  }
  if (*sent_at > pings.asked_at) {
    pings.asked_at = *sent_at;
    extend_proof();
  }
  return true;
}

void ping_rounds::confirm_if_answered(std::uint64_t round) {
  const auto has_answered = [round](const learner& each) {
    return each.accepted() && each.pings.answered >= round;
  };
  if (!term_.established() || !learners_.is_quorum(true, has_answered)) return;
  TROUPE_CHECK(shared_.epochs.accepted == term_.epoch,
               "ZAB 10: a leader that has promised a later epoch confirms nothing");
  confirmed_ = round;
  on_confirmed_(round);
}

}  // namespace troupe::broadcast::zab
