/// Records the fire times that started no run: dropped ones, and those that a restore holds back.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Instants of a job became no runs; that is remembered, and told if it is something new.
void note_dropped(book& with, const std::string& job, dropped_range what);

/// Fire times up to this one may have run before a restore.
instant lost_interval_end(book& with);

/// Returns false, and does nothing, unless the fire time may have run in a lost interval.
bool hold_if_lost(book& with, const std::string& job, instant due);

/// Whether a run that was requested at the calendar time `requested` must begin as a held one.
bool is_lost_request(book& with, const std::string& job, instant requested);

/// Drops the held fire time that `run` names, or all if it is empty. Refuses if there is none.
void dismiss_held(book& with, const std::string& job, const std::string& run);

/// If `due` may have run in a lost interval and is not held, returns the end of the period from
/// `due` on for which that is true. Otherwise returns 0.
instant lost_and_dropped_until(book& with, const std::string& job, instant due);

/// Returns the first and the last held fire time as a text; empty if there is none.
std::string held_range(const trigger_record& trigger);

}  // namespace scheduler
