/// Holds the runs of a backlog after a restore.
///
/// The restore hook stores a cut-off, the backlog's `hold`, so it takes effect at once. The job's
/// timer then walks the backlog's index, and moves the runs that it covers to the held ones. Until
/// the walk has ended, no run of that backlog takes a turn.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Covers all runs of the backlog. `clock_offset` is that of the backup's last transaction.
void begin_backlog_hold(book& with, const std::string& job, duration clock_offset);

/// Moves as many runs as the decision's budget allows.
void continue_backlog_hold(book& with, const std::string& job);

/// Moves this run at once, if the cut-off covers it.
void hold_if_covered(book& with, const std::string& job, const std::string& run);

/// For a decision on only some of the held runs, which the walk could undo or outdate.
void refuse_while_holding(book& with, const std::string& job);

}  // namespace scheduler
