/// Moves the backlog's scheduled and postponed runs into the line when their time comes.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Whether this decision may change the state of one more run in a backlog.
bool may_move_in_backlog(const book& with);

/// Puts the job's due runs in line. It holds a scheduled one that may have run before a restore.
void admit_due_runs(book& with, const std::string& job);

}  // namespace scheduler
