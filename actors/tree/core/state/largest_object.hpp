/// Finds the object that fills a quota.
#pragma once

#include <cstdint>
#include <string>

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// Returns the path of the topic, queue or other object that takes the most of a pattern or of a
/// group. `measure` selects bytes or znodes. Large objects are estimated from a sample. The result
/// is empty if there are too many objects to compare, or if none takes a tenth of the usage.
std::string largest_object(const state& committed, const quota_table::entry& quota,
                           std::int64_t quota_usage::* measure);

}  // namespace troupe::tree
