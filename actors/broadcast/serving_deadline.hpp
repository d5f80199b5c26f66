/// Until when a serving member's gateways may take requests.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include <troupe/base/time.hpp>
#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// Owns `serving_changed::valid_until`, which is the earlier of two bounds.
///
/// The first is the end of the member's proof of a quorum. It can pass and return while the member
/// keeps its role.
///
/// The second stops a process that was paused. The other members may have dropped it, but their
/// older messages still wait in the sockets. The member gives up its role after such a pause.
///
/// All times are those of `clock::uptime`, as in the core. The other members go on while this
/// machine is suspended, so a suspend must count like any other pause.
class serving_deadline {
public:
  using deadline = std::shared_ptr<std::atomic<monotonic_time>>;

  serving_deadline(nanoseconds sync_limit, nanoseconds tick_interval)
      : sync_limit_(sync_limit), tick_interval_(tick_interval) {}

  /// The member begins to serve. Makes a new deadline, so that an expired one stays expired.
  void watch(bool leads, monotonic_time proof_until);
  void stop_watching() noexcept { serves_until_.reset(); }
  /// Call before every step of the core. Extends the deadline, unless the last step is too old.
  void step(monotonic_time now);
  /// The proof has grown. Returns true if a gateway may be waiting for that.
  [[nodiscard]] bool prove(monotonic_time until, const sdk::clock& clock);
  /// Logs the end of the proof, once. Call it at each tick.
  void log_lapse(const zab::member& core);

  [[nodiscard]] monotonic_time last_step() const noexcept { return last_step_; }
  /// Whether the member must look for its leader again.
  [[nodiscard]] bool paused() const noexcept { return serves_until_ && paused_; }
  [[nodiscard]] bool lacks_proof(monotonic_time now) const noexcept {
    return serves_until_ && now > proof_until_;
  }
  /// Says what a member without a proof waits for. The commands look for "a timely answer" in it.
  [[nodiscard]] std::string awaited_proof(const zab::member& core) const;
  /// Null unless the member serves, and needs other members for that.
  [[nodiscard]] const deadline& serves_until() const noexcept { return serves_until_; }

private:
  [[nodiscard]] monotonic_time earlier_bound() const noexcept;

  const nanoseconds sync_limit_, tick_interval_;
  nanoseconds max_pause_{0};
  monotonic_time last_step_;
  monotonic_time proof_until_;
  deadline serves_until_;
  bool paused_ = false;  ///< A pause has happened since `watch`, so the deadline no longer moves.
  bool has_lapsed_ = false;  ///< `log_lapse` has seen the end of the current proof.
  std::optional<monotonic_time> logged_lapse_at_;  ///< Set if the log has that end.
  sdk::log_budget lapse_lines_{5, std::chrono::seconds{10}};
};

}  // namespace troupe::broadcast
