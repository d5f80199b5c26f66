/// Bounds the size of `troupe worker --log-dir`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace scheduler::worker {

/// Deletes the least recently written logs, until the rest take nine tenths of the limit. It looks
/// at the directory when it begins, and whenever another tenth has been written. That happens on a
/// thread of its own, so a large directory delays no log.
///
/// A log is a regular file DIRECTORY/JOB/RUN/TASK.ATTEMPT.log of the worker's user. No other file
/// counts or is deleted, and no symbolic link below the directory is followed.
class log_pruner {
public:
  /// The bytes added to a file's size, for the blocks that it and its directory take.
  static constexpr std::uint64_t file_overhead = 8 << 10;

  /// The thread inherits the caller's signal mask.
  log_pruner(std::string directory, std::uint64_t max_bytes);
  /// Does not wait for the thread, because the disk may hang.
  ~log_pruner();
  log_pruner(const log_pruner&) = delete;
  log_pruner& operator=(const log_pruner&) = delete;

  /// Any thread may call it, after the bytes are in their file.
  void note_written(std::uint64_t bytes);

private:
  struct shared_state;
  const std::shared_ptr<shared_state> state_;  ///< Shared with the thread.
};

}  // namespace scheduler::worker
