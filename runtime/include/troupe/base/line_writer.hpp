/// Writes log lines without depending on their reader or their disk.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace troupe {

/// Lines go into a backlog, which a thread writes while there is one. Lines that do not fit there
/// are dropped. All functions are thread-safe. A `shared_ptr` must own the writer, because the
/// thread shares it.
class line_writer : public std::enable_shared_from_this<line_writer> {
public:
  /// Writes one line on the writer's thread, and may block.
  using output = std::function<void(std::string_view line)>;
  /// Gets the number of dropped lines when the backlog has been written. It may call `write`.
  using drop_report = std::function<void(std::uint64_t lines)>;

  struct status {
    std::uint64_t dropped = 0;
    std::uint64_t dropped_recently = 0;    ///< In this minute and the five before it.
    std::chrono::milliseconds stalled{0};  ///< How long the current line has been in the output.
  };

  line_writer(output write, std::size_t max_backlog_bytes, drop_report report);
  /// Keeps the descriptor up to date while it works, so that a killed process loses no line. The
  /// caller writes to a pipe, socket or terminal itself if that has room. A file gives no such
  /// warning, so the caller lets the thread write, and waits for at most 100 ms in a second. It
  /// does not wait behind a line that is late already.
  line_writer(int descriptor, std::size_t max_backlog_bytes, drop_report report);

  void write(std::string_view line);
  /// Returns whether the backlog has been written within `limit`.
  bool wait_until_written(std::chrono::milliseconds limit);
  [[nodiscard]] status current_status() const;

private:
  using clock = std::chrono::steady_clock;
  struct minute_of_drops {
    std::int64_t minute = 0;
    std::uint64_t lines = 0;
  };

  void enqueue(std::string_view line);
  void count_drop();
  bool start_thread();
  void write_backlog();
  void wait_for_file(std::unique_lock<std::mutex>& lock);

  const output output_;
  const int descriptor_ = -1;
  const std::size_t max_backlog_bytes_;
  const drop_report report_;
  mutable std::mutex mutex_;
  std::condition_variable thread_ended_;
  std::deque<std::string> backlog_;  ///< Without the line that the thread is writing.
  std::size_t backlog_bytes_ = 0;
  bool has_thread_ = false;
  clock::time_point last_progress_;  ///< Valid while `has_thread_`.
  clock::time_point wait_period_end_;
  clock::duration wait_left_{0};  ///< Until `wait_period_end_`.
  std::uint64_t dropped_ = 0, reported_ = 0;
  std::array<minute_of_drops, 6> recent_drops_{};
};

}  // namespace troupe
