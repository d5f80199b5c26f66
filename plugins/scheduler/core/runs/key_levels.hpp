/// The keys of a job that need a feature level, because an older leader would drop or misread them.
#pragma once

#include <span>
#include <string_view>

#include <troupe/base/feature_level.hpp>

#include "core/runs/job.hpp"

namespace scheduler {

struct key_level {
  troupe::feature_level level;
  std::string_view key;  ///< As in a job file.
  bool (*is_used)(const job_definition& job);
  std::string_view condition = {};  ///< For a key of which only some values need the level.
};

/// By ascending level. The server's check, the codec and the commands all read this table.
std::span<const key_level> key_levels() noexcept;

/// Returns a key that the job uses, and that has come with `level`; empty if there is none.
std::string_view first_key_of_level(const job_definition& job, troupe::feature_level level);
/// Returns the job's key with the highest level, or null.
const key_level* newest_key(const job_definition& job);

}  // namespace scheduler
