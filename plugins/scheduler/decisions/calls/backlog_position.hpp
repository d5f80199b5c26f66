/// Estimates a run's place in its job's backlog.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Returns about how many of the job's runs in line start before this one, by priority and by the
/// turns of the lanes. Ignores ageing, costs and `tenant_limit`. Returns nothing unless the run is
/// in line. The reads are bounded, so the count ends at about 100,000.
std::optional<std::uint32_t> runs_ahead_of(book& with, const std::string& job,
                                           const std::string& run);

}  // namespace scheduler
