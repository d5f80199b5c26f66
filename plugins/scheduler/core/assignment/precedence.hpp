/// Who gets a place where there are too few.
#pragma once

#include <vector>

#include "core/assignment/assignment.hpp"

namespace scheduler {

/// A task that has no place in `given`, and fits nowhere, gets that of tasks behind it, as far
/// behind as possible. One that still fits somewhere stays without a place, because where it is
/// best is not known here; but its room is kept free. Returns whether somebody lost a place.
/// @param tasks what matters most first
bool give_precedence(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                     assignment& given);

}  // namespace scheduler
