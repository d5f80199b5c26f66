/// After a restore, fences keep growing, and fire times that may have run wait for an operator.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/restore_info.hpp>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// One step of the restore hook. It raises the fence floor, notes the lost interval, and revokes
/// the assignments. Returns the next position, or the empty one.
std::string handle_restore(book& with, const troupe::restore_info& restore,
                           const std::string& position);

/// The lowest fence of a new attempt. It exceeds every fence that a restore has lost.
std::uint64_t fence_floor(book& with);

/// Fire times up to this one may have run before a restore.
instant lost_interval_end(book& with);

/// Returns false, and does nothing, unless the fire time may have run in a lost interval.
bool hold_if_lost(book& with, const std::string& job, instant due);

/// Drops the held fire time that `run` names, or all if it is empty. Refuses if there is none.
void dismiss_held(book& with, const std::string& job, const std::string& run);

/// If `due` may have run in a lost interval and is not held, returns the end of the period from
/// `due` on for which that is true. Otherwise returns 0.
instant lost_and_dropped_until(book& with, const std::string& job, instant due);

/// Returns the first and the last held fire time as a text; empty if there is none.
std::string held_range(const trigger_record& trigger);

}  // namespace scheduler
