#include "actors/broadcast/pause_detector.hpp"

#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::broadcast {

void pause_detector::watch(bool leads) {
  TROUPE_CHECK(!serves_until_, "a member stops serving before it begins again");
  // A leader has more time, because its successor begins to count only when it is elected.
  max_pause_ = leads ? sync_limit_ : sync_limit_ / 2;
  serves_until_ = std::make_shared<std::atomic<monotonic_time>>();
  paused_ = false;
  step(last_step_);
}

void pause_detector::step(monotonic_time now) {
  const auto pause = now - std::exchange(last_step_, now);
  if (!serves_until_ || paused_) return;
  if (pause <= max_pause_) {
    // Gateways read the clock at other moments. The extra tick keeps them from waiting for an
    // announcement that never comes.
    serves_until_->store(now + max_pause_ + tick_interval_, std::memory_order_relaxed);
    return;
  }
  paused_ = true;
  sdk::log::warning(
      "stood_still",
      {{"for_ms", std::chrono::duration_cast<milliseconds>(pause).count()},
       {"effect", "this server looks for a leader again; its clients wait"},
       {"do", "find out what paused the process or its machine, or raise sync_limit"}});
}

}  // namespace troupe::broadcast
