/// What follows from tasks that are over.
#pragma once

#include "core/runs/run_limits.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Whether `task.upstream` follows the upstream tasks. An expanded group counts its items there. A
/// succeeded task counts anew when it is repeated, so that its result is not rewritten meanwhile.
inline bool counts_upstream(const task_record& task) {
  return !task.expanded && task.state != task_state::succeeded;
}

/// Returns the name of a group's shard or item.
task_name item_name(const task_name& group, std::uint32_t number);

/// Returns true if this decision must leave further tasks of a group or run to the next decision.
bool is_batch_full(const book& with);
/// Counts a task that is about to be rewritten towards `is_batch_full`.
void count_in_batch(book& with, const task_record& task);

/// Cancels and counts the task, unless it has ended or is being cancelled.
void cancel_unfinished(book& with, const task_name& name, task_record& task, reason why);
/// Cancels the items of a cancelled group. The group's timer continues if the batch is full.
void cancel_items(book& with, const task_name& name, task_record& group);

/// Lets a blocked task go if what is upstream allows it, or skips it.
void reconsider(book& with, const task_name& name, task_record& task);

/// For a task that is `behind`: lets its shards or items go, or skips them, as many as this
/// decision can. One end may concern thousands of them, which is more than its own decision can do.
void catch_up(book& with, const task_name& name, task_record& group);

/// Makes the tasks of those that are one for each item of `name`, which succeeded with `items`.
/// They begin when the one that stands for them may; if that is over already, they are SKIPPED, so
/// that they are there when it is run again.
void make_items(book& with, const task_name& name, const std::vector<std::string>& items);

/// Makes the tasks that one with shards stands for.
void make_shards(book& with, const task_name& name, task_record& task);

/// The largest number of items that all tasks that are one for each of this one's take, and for
/// which there is room.
std::size_t most_items_of(book& with, const task_name& name, const task_record& task);
/// The same in bytes, of all items together.
std::size_t most_item_bytes_of(book& with, const task_name& name);

/// Returns a task that its run must have. Refuses the decision if it is missing.
task_record& task_in(book& with, const task_name& name);

/// Counts a task that has ended in its group or its successors, and releases or skips them.
void tell_successors(book& with, const task_name& name, task_record& task);

}  // namespace scheduler
