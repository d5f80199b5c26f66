/// The znodes of the task logs (docs/internals/formats.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/znodes/task_log.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// A log is stored in segments, so that an append rewrites only the last one.
inline constexpr std::size_t log_segment_bytes = 4 << 10;

/// Returns the name of an attempt's log. A fence, unlike an attempt's number, is not used again
/// when a run's name is.
inline std::string log_name(const task_name& task, std::uint64_t fence) {
  return entry_of(task) + "." + std::to_string(fence);
}

/// Keeps the end of each log, and at most `max_log_bytes` of all logs; a segment counts with its
/// full size. The znodes are closed to clients, so only `readLog` decides who may read a log.
///
/// Invariant: each segment has one entry in an index that is ordered by the time of creation.
class log_store {
public:
  explicit log_store(book& with);

  /// The room that `append` needs for so much output.
  [[nodiscard]] static std::size_t room_for(std::size_t bytes);

  /// Adds the bytes of `data` that lie beyond the end of the log. Returns the number of such bytes
  /// that it has dropped, because the mount or the tree is full.
  std::size_t append(const std::string& log, std::uint64_t offset, std::string_view data);
  /// Restores `max_log_bytes` after a decision's appends. The team with the most segments loses the
  /// oldest ones of its largest job. Those of failed runs are spared, up to half of the job's and
  /// at most 1,000.
  void trim();

  /// Returns the first stored bytes at or after `offset`, up to the next gap. `complete` says that
  /// no stored byte follows them.
  [[nodiscard]] log_page read(const std::string& log, std::uint64_t offset) const;

  /// Deletes the logs of a job or of a run, whose `owner` is JOB or JOB.RUN. Deletes at most
  /// `allowance` segments, and subtracts their number. Returns true if more remain.
  /// Segments that were created after `until` stay, because they belong to a later run of the key.
  bool erase(const std::string& owner, std::size_t& allowance, troupe::zxid until = {UINT64_MAX});
  [[nodiscard]] std::size_t freed_bytes() const noexcept { return freed_bytes_; }

  /// Estimates the size of the job's first 2,000 segments, and adds the cost to `accesses`.
  [[nodiscard]] std::size_t estimate_bytes(const std::string& job, std::size_t& accesses) const;
  /// Returns the next run of the job that has logs. An empty name stands for the start and the end.
  [[nodiscard]] std::string next_run(const std::string& job, const std::string& after) const;

private:
  /// Returns the names of the next segments of a job, run or log; at most those of one full log.
  [[nodiscard]] std::vector<std::string> segments_of(const std::string& owner,
                                                     const std::string& after = {}) const;
  [[nodiscard]] std::string segment_path(std::string_view name) const;
  [[nodiscard]] troupe::blob segment_data(std::string_view name) const;
  [[nodiscard]] std::size_t segment_count() const;

  void create_closed(const std::string& path, std::string_view data);
  void add_segment(const std::string& name, std::string_view data);
  /// Returns false if the segment was created after `until`.
  bool remove_segment(const std::string& name, troupe::zxid until = {UINT64_MAX});
  /// `entries` are the job's entries in the index, oldest first.
  void trim_job(const std::vector<std::string>& entries, std::size_t count, std::size_t& lookups);

  troupe::decision_tree& tree_;
  const layout& paths_;
  const std::string private_root_, segments_, index_;
  const std::size_t max_segments_;
  std::size_t freed_bytes_ = 0;
};

}  // namespace scheduler
