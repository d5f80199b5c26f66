/// Handles the events that the lower layers leave in the transaction context.
#pragma once

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Handles `book::events`, but for the backlogs. Call it after each step of a decision.
void handle_events(book& with);

/// Handles all events, also those of the backlogs.
void handle_all_events(book& with);

/// Handles the events, and writes the changed records. Every decision that writes ends with it.
void commit_decision(book& with);

}  // namespace scheduler
