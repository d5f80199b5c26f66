#include "actors/broadcast/serving_deadline.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::broadcast {

void serving_deadline::watch(bool leads, monotonic_time proof_until) {
  TROUPE_CHECK(!serves_until_, "a member stops serving before it begins again");
  // A leader has more time, because its successor begins to count only when it is elected.
  max_pause_ = leads ? sync_limit_ : sync_limit_ / 2;
  proof_until_ = proof_until;
  serves_until_ = std::make_shared<std::atomic<monotonic_time>>();
  paused_ = has_lapsed_ = false;
  logged_lapse_at_.reset();
  step(last_step_);
}

/// Gateways read the clock at other moments. The extra tick keeps them from waiting for an
/// announcement that never comes.
monotonic_time serving_deadline::earlier_bound() const noexcept {
  return std::min(proof_until_, last_step_ + max_pause_ + tick_interval_);
}

void serving_deadline::step(monotonic_time now) {
  const auto pause = now - std::exchange(last_step_, now);
  if (!serves_until_ || paused_) return;
  if (pause <= max_pause_) return serves_until_->store(earlier_bound(), std::memory_order_relaxed);
  paused_ = true;
  sdk::log::warning(
      "stood_still",
      {{"for_ms", std::chrono::duration_cast<milliseconds>(pause).count()},
       {"effect", "this server looks for a leader again; its clients wait"},
       {"do", "find out what paused the process or suspended its machine, or raise sync_limit"}});
}

bool serving_deadline::prove(monotonic_time until, const sdk::clock& clock) {
  if (!serves_until_ || paused_) return false;
  const auto earlier = std::exchange(proof_until_, until);
  serves_until_->store(earlier_bound());
  // A gateway on another thread reads its clock before the deadline. If it has found the earlier
  // deadline passed, so does a reading that follows the store.
  const auto now = clock.uptime();
  if (now <= earlier || now > until) return false;
  has_lapsed_ = false;
  if (const auto since = std::exchange(logged_lapse_at_, std::nullopt)) {
    sdk::log::info("quorum_proven",
                   {{"after_ms", std::chrono::duration_cast<milliseconds>(now - *since).count()}});
  }
  return true;
}

std::string serving_deadline::awaited_proof(const zab::member& core) const {
  const auto text = [](nanoseconds time) {
    return formatted("{} ms", std::chrono::duration_cast<milliseconds>(time).count());
  };
  const auto view = core.look_around();
  const auto leader = formatted("the leader, server {}", view.leader.value_or(server_id{}).value);
  const auto delay =
      formatted(", because the links are slow or down: a round trip takes {}, and sync_limit is {}",
                text(view.round_trip), text(sync_limit_));
  if (core.leads()) return "a timely answer from a quorum" + delay;
  if (view.round_trip > sync_limit_) return formatted("a timely answer from {}{}", leader, delay);
  return leader + ", whose links are slow or down, to get a timely answer from a quorum";
}

void serving_deadline::log_lapse(const zab::member& core) {
  if (paused_ || !lacks_proof(last_step_) || std::exchange(has_lapsed_, true)) return;
  const auto left_out = lapse_lines_.take(last_step_);
  if (!left_out) return;
  logged_lapse_at_ = last_step_;
  sdk::log::warning("quorum_unproven", {{"waiting_for", awaited_proof(core)},
                                        {"effect", "this server takes no requests"},
                                        {"do", "see docs/operate/troubleshooting.md#slow-links"},
                                        {"left_out", *left_out}});
}

}  // namespace troupe::broadcast
