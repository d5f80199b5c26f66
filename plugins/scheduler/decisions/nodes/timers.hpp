/// The index of what happens at which elapsed time.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Entries are in buckets: of 100 ms for the next ten seconds, coarser for what is far away; from
/// there they come into finer ones when their bucket is due. So there are never more than some
/// hundred buckets a day, and a task that is heard of often is not moved each time.

/// The name of a task's entry.
std::string timer_of(const task_name& task);
/// The name of the entry of a job's trigger.
std::string timer_of(std::string_view job);
/// The name of the entry of a run's promise.
std::string timer_of(std::string_view job, std::string_view run);
/// Returns the scope whose quarantine postpones the entry at `path`, but not its owner's tasks.
std::string scope_of_timer(const layout& paths, std::string_view path);

/// Sees to it that `entry` comes up at `at` or before (0: not at all). `present` is its path, or
/// empty, and is kept up to date. An entry that comes up too early is armed again.
void arm(book& with, const std::string& entry, instant at, std::string& present);

/// Whether the entry at the path `present` comes up later than `arm` would have it for `at`.
bool is_armed_after(std::string_view present, instant at);

/// The paths of at most `most` entries whose bucket is due, earliest first, without what is set
/// aside.
std::vector<std::string> due_timers(book& with, std::size_t most);

/// When the first bucket is due in which something is not set aside; nothing if there is none.
std::optional<instant> next_timer(book& with);

}  // namespace scheduler
