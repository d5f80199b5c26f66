/// Writes the files of `troupe worker --log-dir` on a thread of its own, so that a slow or hung
/// disk cannot delay heartbeats, timeouts or signals.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace scheduler::worker {

/// No function waits for the disk. While the disk works, callers keep the queue bounded by pausing
/// when it is full. The disk is *stalled* while one write has lasted `stall_timeout`: callers then
/// go on, and a file whose output does not fit into the queue is cut.
class log_writer {
public:
  static constexpr std::size_t max_queued_bytes = 1 << 20;
  static constexpr std::chrono::seconds stall_timeout{5};

  struct file;
  using handle = std::shared_ptr<file>;

  /// The thread inherits the caller's signal mask.
  /// @param max_bytes the limit for all logs in `directory`; negative for none.
  log_writer(std::string directory, std::int64_t max_bytes);
  /// Does not wait for the thread, which may never return from a write.
  ~log_writer();
  log_writer(const log_writer&) = delete;
  log_writer& operator=(const log_writer&) = delete;

  /// Queues the creation of the file and of its directories. An existing file is continued.
  [[nodiscard]] handle open(std::string path);
  /// Does nothing once `target` has an error.
  void append(const handle& target, std::string_view bytes);

  /// Whether callers must pause before they append more. False while the disk is stalled.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] bool is_stalled() const;
  [[nodiscard]] bool has_unwritten(const handle& target) const;
  /// Returns why `target` takes no more output.
  [[nodiscard]] std::optional<std::string> error(const handle& target) const;

private:
  struct queue;
  const std::shared_ptr<queue> queue_;  ///< Shared with the thread.
};

}  // namespace scheduler::worker
