/// The output of an attempt, as workers send it and as readers receive it. An offset counts the
/// bytes that the attempt has printed, including those that were lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "core/runs/names.hpp"

namespace scheduler {

/// The ensemble keeps at most this much of one attempt's output.
inline constexpr std::size_t max_log_tail_bytes = 64 << 10;
/// The limits of one call of `appendLogs`.
inline constexpr std::size_t max_log_chunks = 64, max_log_call_bytes = 256 << 10;

struct log_chunk {
  task_name task;
  std::uint32_t attempt = 0;
  std::uint64_t fence = 0;
  std::uint64_t offset = 0;  ///< Of the first byte of `data`.
  std::string data = {};
};

struct log_page {
  std::uint32_t attempt = 0;  ///< Zero if the task has had no attempt.
  std::uint64_t offset = 0;   ///< Of the first byte of `text`.
  std::string text = {};
  bool complete = false;  ///< The attempt has ended, and no stored byte follows `text`.

  [[nodiscard]] std::uint64_t next_offset() const { return offset + text.size(); }
};

}  // namespace scheduler
