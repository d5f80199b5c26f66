/// The jobs whose tasks a worker may get.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace scheduler {

inline constexpr std::size_t max_job_patterns = 64;

/// A pattern is a job's name, or the start of names followed by `*`.
inline bool matches_any(const std::vector<std::string>& patterns, std::string_view job) {
  return std::ranges::any_of(patterns, [job](std::string_view pattern) {
    return pattern.ends_with('*') ? job.starts_with(pattern.substr(0, pattern.size() - 1))
                                  : job == pattern;
  });
}

struct job_filter {
  std::vector<std::string> named;  ///< The patterns in the worker's record. Empty: all jobs.
  /// The patterns of the jobs that the worker's user may read. Nothing: all jobs.
  std::optional<std::vector<std::string>> granted = {};

  [[nodiscard]] bool admits(std::string_view job) const {
    return (named.empty() || matches_any(named, job)) && (!granted || matches_any(*granted, job));
  }
  bool operator==(const job_filter&) const = default;
};

}  // namespace scheduler
