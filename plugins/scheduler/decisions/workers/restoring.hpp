/// After a restore, fences keep growing, and work that may have run waits for an operator.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/restore_info.hpp>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// One step of the restore hook. It raises the fence floor, notes the lost interval, holds each
/// job's runs, delays the jobs whose runs must not overlap, and revokes the assignments. Returns
/// the next position, or the empty one.
std::string handle_restore(book& with, const troupe::restore_info& restore,
                           const std::string& position);

}  // namespace scheduler
