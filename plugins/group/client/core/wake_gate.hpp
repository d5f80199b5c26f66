/// Decides when one actor may get a wake: after its previous wake, its mailbox and its saves.
///
/// The actor answers a probe when it has handled all earlier messages, and awaits nothing. A probe
/// is *quiet* if no save began or ended while it was in flight. An actor that answers no probes
/// must answer its requests instead.
#pragma once

#include <optional>
#include <utility>

#include <troupe/base/check.hpp>

#include "effects.hpp"
#include "save_queue.hpp"

namespace troupe::groups::routing {

class wake_gate {
public:
  enum class step : std::uint8_t { wait, probe, deliver };
  struct running_wake {
    request_id id = 0;
    std::uint64_t alarm = 0;
    duration limit{0};  ///< An actor that has not answered by this time is replaced.
  };

  wake_gate() = default;
  explicit wake_gate(bool answers_probes) : answers_probes_(answers_probes) {}

  /// Requires that no wake runs, and that the caller holds back all other requests.
  [[nodiscard]] step next_step(const save_queue& saves, std::uint32_t unanswered) const {
    if (probe_ != 0 || saves.changes_alarm()) return step::wait;
    if (!answers_probes_) return unanswered == 0 ? step::deliver : step::wait;
    if (check_.since && !saves.is_empty() && !check_.saves_without_end) return step::wait;
    return check_.quiet_probes < required_quiet_probes ? step::probe : step::deliver;
  }

  void on_probe_sent(operation_id probe) {
    TROUPE_CHECK(probe_ == 0 && !running_, "a probe overlaps another probe or a wake");
    probe_ = probe;
    check_.has_probed = check_.is_probe_quiet = true;
  }
  /// Ignores a probe of an earlier actor.
  void on_probe_answer(operation_id probe, duration now) noexcept {
    if (probe != probe_) return;
    probe_ = 0;
    if (check_.is_probe_quiet) ++check_.quiet_probes;
    if (check_.has_probed) check_.since = check_.since.value_or(now);
  }
  void on_save_begin(bool changes_alarm, duration now) noexcept {
    if (check_.since && ++check_.late_saves >= max_late_saves &&
        now - *check_.since >= late_save_patience)
      check_.saves_without_end = true;
    on_save_end(changes_alarm);
  }
  void on_save_end(bool changes_alarm) noexcept {
    if (check_.saves_without_end && !changes_alarm) return;
    check_.quiet_probes = 0;
    check_.is_probe_quiet = false;
  }
  /// No wake waits any longer, so the next one needs its own probes.
  void end_check() noexcept { check_ = {}; }

  void on_delivered(running_wake wake) {
    TROUPE_CHECK(!running_, "an actor gets a second wake");
    running_ = wake;
    end_check();
  }
  /// Returns the wake's alarm, or zero if `id` is not the running wake.
  std::uint64_t on_answer(request_id id) noexcept {
    return running_ && running_->id == id ? std::exchange(running_, {})->alarm : 0;
  }
  /// Set from a wake's delivery until its answer, even after its request has expired.
  [[nodiscard]] const std::optional<running_wake>& running() const noexcept { return running_; }

private:
  /// Answers of other actors can queue behind the first probe while a slow handler runs.
  static constexpr std::uint32_t required_quiet_probes = 2;
  /// An actor that saves on its own initiative might never finish. After this many further saves
  /// and this time, only the saves that change the alarm delay the wake.
  static constexpr std::uint32_t max_late_saves = 8;
  static constexpr duration late_save_patience{500};

  /// The progress of the waiting wake.
  struct mailbox_check {
    std::optional<duration> since = {};  ///< When the actor had worked off its requests.
    std::uint32_t quiet_probes = 0;      ///< In a row.
    std::uint32_t late_saves = 0;        ///< Begun after `since`.
    bool has_probed = false;             ///< If not, a probe in flight is that of an earlier wake.
    bool is_probe_quiet = false;
    bool saves_without_end = false;
  };

  std::optional<running_wake> running_;
  mailbox_check check_;
  operation_id probe_ = 0;  ///< In flight.
  bool answers_probes_ = true;
};

}  // namespace troupe::groups::routing
