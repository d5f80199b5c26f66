/// Decides whether the leader holds writes back to form a larger batch.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>

#include <troupe/base/time.hpp>
#include <troupe/base/txn.hpp>

namespace troupe::broadcast {

/// A batch costs every member messages and a sync, however small it is. Clients that are answered
/// together write again together, but those of other members return later than the leader's own, so
/// small batches chase each other. The first write therefore waits until there are three quarters
/// as many writes as there were at the last commit. One or two writers never wait.
///
/// The wait adapts to the machine and to the load. It lasts at most twice the time that recent
/// batches took to commit. When the other writes do not arrive in time, as with clients that write
/// at their own pace, no write waits for a number of commits that doubles with each such timeout.
class group_commit {
public:
  /// No write waits longer than `longest` after an answer, or after a batch has left.
  explicit group_commit(nanoseconds longest) noexcept : longest_(longest) {}

  /// A batch that ends with `last` leaves now.
  void proposed(zxid last, monotonic_time now) noexcept {
    if (!timed_) timed_ = {last, now};
  }

  /// A quorum has everything up to `through`.
  void committed(zxid through, monotonic_time now) noexcept {
    if (!timed_ || through < timed_->last) return;
    // The limit keeps one stalled sync from inflating the average for long.
    const auto sample = std::min<nanoseconds>(now - timed_->left_at, longest_);
    commit_time_ = commit_time_ ? (*commit_time_ * 7 + sample) / 8 : sample;
    timed_.reset();
  }

  /// Of the writes that are `under_way`, some are answered now.
  void answered(std::size_t under_way, monotonic_time now) noexcept {
    if (pause_ > 0) {
      --pause_;
      return;
    }
    enough_ = std::min(under_way * 3 / 4, most_waited_for);
    until_ = now + longest_;
    if (enough_ == 0) first_came_.reset();
  }

  /// Whether those that have `gathered` wait for more. If not, they are to leave now.
  [[nodiscard]] bool waits(std::size_t gathered, monotonic_time now) noexcept {
    if (enough_ == 0) return false;
    if (!first_came_) first_came_ = now;
    const auto max_wait = std::min<nanoseconds>(worth_another * static_cast<int>(enough_ - 1),
                                                2 * commit_time_.value_or(longest_));
    leave_by_ = std::min(until_, *first_came_ + max_wait);
    if (gathered < enough_ && now < leave_by_) return true;
    first_came_.reset();
    if (gathered >= enough_) {
      until_ = now + longest_;
      next_pause_ = shortest_pause;
    } else {
      enough_ = 0;
      pause_ = next_pause_;
      next_pause_ = std::min(2 * next_pause_, longest_pause);
    }
    return false;
  }

  /// What waits is to leave then at the latest.
  [[nodiscard]] monotonic_time until() const noexcept { return leave_by_; }

private:
  /// More are worth messages and syncs of their own.
  static constexpr std::size_t most_waited_for = 128;
  /// So long the first may wait for each of the others, on average.
  static constexpr milliseconds worth_another{1};
  /// Answers after which nobody waits, once it was in vain, and when it was in vain again and
  /// again.
  static constexpr unsigned shortest_pause = 16, longest_pause = 256;

  struct timed_batch {
    zxid last;
    monotonic_time left_at;
  };

  const nanoseconds longest_;
  std::optional<timed_batch> timed_;  ///< The one uncommitted batch that is being timed.
  std::optional<nanoseconds> commit_time_;  ///< Moving average from proposal to commit.
  std::size_t enough_ = 0;
  monotonic_time until_, leave_by_;
  std::optional<monotonic_time> first_came_;
  unsigned pause_ = 0, next_pause_ = shortest_pause;
};

}  // namespace troupe::broadcast
