/// Writes log lines to a pipe, socket or terminal without waiting for its reader.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace troupe::observe {

/// The caller writes a line itself if the descriptor has room. Otherwise the line goes into a
/// backlog, which a thread writes while there is one. Lines that do not fit there are dropped.
/// A regular file always has room. All functions are thread-safe.
class line_writer : public std::enable_shared_from_this<line_writer> {
public:
  /// Gets the number of dropped lines when the backlog has been written. It may call `write`.
  using drop_report = std::function<void(std::uint64_t lines)>;

  /// A `shared_ptr` must own the writer, because the thread shares it.
  line_writer(int descriptor, std::size_t max_backlog_bytes, drop_report report);

  void write(std::string_view line);
  /// Returns whether the backlog has been written within `limit`.
  bool wait_until_written(std::chrono::milliseconds limit);
  [[nodiscard]] std::uint64_t dropped() const;

private:
  bool start_thread();
  void write_backlog();

  const int descriptor_;
  const std::size_t max_backlog_bytes_;
  const drop_report report_;
  mutable std::mutex mutex_;
  std::condition_variable thread_ended_;
  std::string backlog_;  ///< Without the part that the thread is writing.
  bool has_thread_ = false;
  std::uint64_t dropped_ = 0, reported_ = 0;
};

/// The lines of this process's log that were dropped.
[[nodiscard]] std::uint64_t dropped_log_lines();

}  // namespace troupe::observe
