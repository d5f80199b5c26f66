/// The bytes that a connection has not sent yet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include <troupe/base/blob.hpp>

namespace troupe::peer {

/// Copies small chunks into one buffer, so that they leave in one write, and keeps large chunks by
/// reference. Urgent frames overtake a backlog, at the end of another frame, but never each other.
class output_queue {
public:
  /// Copying a smaller chunk costs less than a socket write of its own.
  static constexpr std::size_t min_shared_bytes = 64 * 1024;

  void append(std::string_view bytes);
  void append(const blob& chunk);
  /// The appended bytes end with a whole frame, so an urgent frame may follow them.
  void end_frame() {
    if (size_ >= min_overtaken_bytes) add_gap();
  }
  /// Call only between two frames.
  void append_urgent(std::string_view header, std::string_view payload);

  /// The next contiguous bytes; empty only if the queue is empty.
  [[nodiscard]] std::string_view front() const noexcept;
  /// Returns up to `max_bytes` of `front`, for a write. They stay at the front until they are
  /// consumed, because a socket may take them now, and report that only at the next write.
  [[nodiscard]] std::string_view offer(std::size_t max_bytes);
  /// Drops the first `bytes` of `front`.
  void consume(std::size_t bytes);
  [[nodiscard]] std::size_t size() const noexcept { return size_ + urgent_.size(); }

private:
  /// The distance between gaps. An urgent frame overtakes nothing in a shorter queue.
  static constexpr std::size_t min_overtaken_bytes = std::size_t{4} * 1024;

  void add_gap();
  [[nodiscard]] bool sends_urgent() const noexcept {
    return !urgent_.empty() && gaps_.front() == position_;
  }

  struct run {
    std::string copied;
    blob shared;  ///< Follows `copied`. Null in the last run, and only there.
  };

  std::deque<run> runs_ = std::deque<run>(1);  ///< Never empty.
  std::size_t consumed_ = 0;                   ///< Bytes of the first run.
  std::size_t size_ = 0;                       ///< Without `urgent_`.
  std::uint64_t position_ = 0;                 ///< All bytes that have left the runs.
  /// The positions at which urgent frames may leave. They are ascending, and none is passed.
  std::deque<std::uint64_t> gaps_;
  std::string urgent_;  ///< Leaves at the first gap. Empty if there is no gap.
};

}  // namespace troupe::peer
