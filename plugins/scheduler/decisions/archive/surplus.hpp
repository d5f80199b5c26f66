/// A job's surplus: its successful or cancelled runs beyond the newest 4,000, and its failed runs
/// beyond 4,000 of their own. The surplus stays while there is room.
///
/// The leader's ledger (room.hpp) knows the surplus as reclaimable data, so no limit refuses a
/// write because of it. In return, eviction takes it when a limit is nine tenths full, and before
/// any other data of the past.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// About what an entry of an index counts against the limits.
inline constexpr std::size_t index_entry_bytes = 240;

/// Both are estimates, except right after `measure_surplus`.
retention_hints::finished_runs surplus_of(const book& with,
                                          const retention_hints::job_hints& hints);
bool has_surplus(const book& with, const retention_hints::job_hints& hints);

/// Counts the job's finished runs, and renews its entry in the ledger.
void measure_surplus(book& with, const std::string& job);
/// Renews that entry from the estimates. Reads no znode.
void offer_surplus(book& with, const std::string& job);

/// Whether the job has a surplus, and one of its limits is nine tenths full. Reads no znode.
bool is_surplus_due(book& with, const std::string& job);

}  // namespace scheduler
