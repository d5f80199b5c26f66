/// The names of runs and tasks, as the server and its clients use them in calls.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "core/cron/schedule.hpp"

namespace scheduler {

/// Names a task: nightly, 20261122T050000Z, pack or pack~7 (the eighth of many).
struct task_name {
  std::string job, run, task;
  bool operator==(const task_name&) const = default;
};

struct run_name {
  std::string job, run;
  bool operator==(const run_name&) const = default;
};

/// The name of an assignment, and of a task in the indexes: job.run.task. Also the key by which a
/// worker makes its outside effects idempotent.
inline std::string entry_of(const task_name& task) {
  std::string entry;
  entry.reserve(task.job.size() + task.run.size() + task.task.size() + 2);
  entry.append(task.job).push_back('.');
  entry.append(task.run).push_back('.');
  entry.append(task.task);
  return entry;
}
/// Nothing for other texts.
std::optional<task_name> task_of(std::string_view entry);

/// The name of the run for an instant: 20261122T050000Z, with milliseconds where they are not
/// zero. Equal instants have equal names, so firing twice is found out.
std::string run_of(instant due);
inline constexpr std::size_t max_key_bytes = 256;
/// Whether the text is UTF-8 of 1 to `max_key_bytes` bytes.
bool is_key(std::string_view text) noexcept;
/// The name of a key's run: k-KEY if the key is a valid name, and otherwise h-HASH.
std::string run_of_key(std::string_view key);
/// The run that a client means by `name`: k-KEY stands for the run of any key.
std::string resolve_run(std::string_view name);
/// The key of a run. `stored` is the key in its record, which only a run named h-HASH has.
std::string key_of_run(std::string_view run, std::string_view stored);
/// The instant of a run that `run_of` named; nothing for other names.
std::optional<instant> due_of(std::string_view run);
/// Whether something may be a run's name.
bool is_run(std::string_view text) noexcept;
/// The folder of a day: 20261122.
std::string day_of(instant when);

/// The name of the pool of all tasks.
inline constexpr std::string_view all_tasks = "~all";

}  // namespace scheduler
