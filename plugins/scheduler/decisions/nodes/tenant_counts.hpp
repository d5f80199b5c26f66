/// Counts each tenant's active runs, in the backlog's index of a job with a `tenant_limit`.
///
/// The lanes of a tenant at its limit are parked when a decision next meets them. They keep their
/// turns, and return to their rings when the tenant has room again.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// These do nothing if the job has no limit, or if the run is, or is not, counted already.
void count_for_tenant(book& with, const std::string& job, const std::string& run,
                      const std::string& tenant);
void uncount_for_tenant(book& with, const std::string& job, const std::string& run);

/// Returns how many further runs of the tenant may be active. Runs without one have no limit.
std::size_t room_of_tenant(book& with, const std::string& job, const std::string& tenant);

/// Does nothing if the lane is parked already.
void park_lane(book& with, const std::string& job, const backlog_keys::lane& owner);

/// Follows a change of the job's limit: returns the lanes of the tenants that have room now, as far
/// as the budget allows, and drops the counts if there is no limit.
void reset_tenant_limit(book& with, const std::string& job);

/// Whether that has left lanes to the job's timer. They stay parked while the job is paused.
bool has_lanes_to_unpark(book& with, const std::string& job);
void continue_unparking(book& with, const std::string& job);

}  // namespace scheduler
