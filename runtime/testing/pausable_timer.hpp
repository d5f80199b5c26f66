/// The timer of one simulated process, which can be stopped like the process.
#pragma once

#include <vector>

#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/testing/sim_time.hpp>

namespace troupe::testing {

/// Tells the time of its machine at any moment, but while it is paused nothing that waits for a
/// time goes on; afterwards everything does whose time has come.
class pausable_timer final : public kj::Timer {
public:
  pausable_timer(kj::Timer& world, const sim_clock& machine) : world_(world), machine_(machine) {}

  [[nodiscard]] kj::TimePoint now() const override {
    return kj::origin<kj::TimePoint>() + machine_.now().since_start.count() * kj::NANOSECONDS;
  }
  kj::Promise<void> atTime(kj::TimePoint when) override {
    return world_.atTime(world_.now() + (when - now())).then([this, when] {
      return when_due(when);
    });
  }
  kj::Promise<void> afterDelay(kj::Duration delay) override { return atTime(now() + delay); }

  void pause() { paused_ = true; }
  void resume() {
    paused_ = false;
    for (auto& one : waiting_)
      one->fulfill();
    waiting_.clear();
  }

private:
  /// A suspend makes a wait longer, because the machine's clock stands still.
  kj::Promise<void> when_due(kj::TimePoint when) {
    if (!paused_ && now() < when) return atTime(when);
    if (!paused_) return kj::READY_NOW;
    auto wait = kj::newPromiseAndFulfiller<void>();
    waiting_.push_back(kj::mv(wait.fulfiller));
    if (now() >= when) return kj::mv(wait.promise);
    return wait.promise.then([this, when] { return when_due(when); });
  }

  kj::Timer& world_;
  const sim_clock& machine_;
  bool paused_ = false;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiting_;
};

}  // namespace troupe::testing
