/// What the leader knows about the one-time watches on one idle object.
#pragma once

#include <chrono>
#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::tree {

/// All times are elapsed time.
class watch_knowledge {
public:
  /// A client that changes its server has no watch for a moment.
  static constexpr milliseconds lapse_time = std::chrono::seconds{30};
  /// A removal relies on an answer for so long.
  static constexpr milliseconds max_answer_age = std::chrono::seconds{2};

  /// Records the answer of all members.
  void note(bool has_watch, wall_time now) noexcept {
    answered_at_ = now;
    if (has_watch) {
      state_ = state::watched;
    } else if (state_ == state::watched) {
      state_ = state::lapsed;
      lapsed_at_ = now;
    } else if (state_ != state::lapsed || now - lapsed_at_ >= lapse_time) {
      state_ = state::unwatched;
    }
  }

  [[nodiscard]] bool is_known() const noexcept { return state_ != state::unknown; }
  [[nodiscard]] bool is_unwatched() const noexcept { return state_ == state::unwatched; }
  /// Whether the last answer is recent, and came at or after `not_before`.
  [[nodiscard]] bool is_fresh(wall_time now, wall_time not_before) const noexcept {
    return is_known() && answered_at_.ms >= not_before.ms && now - answered_at_ <= max_answer_age;
  }

private:
  enum class state : std::uint8_t {
    unknown,    ///< No answer has come yet.
    watched,    ///< The last answer named a watch.
    lapsed,     ///< The watch has gone, but its client may still return.
    unwatched,  ///< No answer has named a watch, or none for `lapse_time`.
  };

  state state_ = state::unknown;
  wall_time answered_at_, lapsed_at_;
};

}  // namespace troupe::tree
