/// A worker's settings and the limits of its reports, which the server and the workers share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/runs/job.hpp"

namespace scheduler {

inline constexpr std::size_t most_result = 64 * 1024;  ///< bytes
inline constexpr std::size_t most_item = 4 * 1024;     ///< bytes
inline constexpr std::size_t max_note_bytes = 256;
inline constexpr std::size_t most_words = 1024;  ///< bytes of an error or of progress

/// workers/<id>, ephemeral and written by the worker: text that a plain client can write.
struct worker_record {
  std::uint32_t slots = 1;
  std::int64_t load = 0;  ///< what it has to do beside our tasks
  resources capacity;
  std::vector<std::string> labels;
  bool draining = false;                   ///< it takes no new tasks
  std::vector<std::string> jobs = {};      ///< The patterns of `job_filter::named`.
  std::vector<std::string> features = {};  ///< Such as `env`, and its `worker_kind`.
  std::uint32_t hung_slots = 0;  ///< Handlers that outlive their attempts; `slots` omits them.
  std::vector<std::string> hung = {};  ///< The tasks of the oldest of them, as JOB.RUN.TASK.
  bool operator==(const worker_record&) const = default;
};
inline constexpr std::size_t max_hung_names = 8;

}  // namespace scheduler
