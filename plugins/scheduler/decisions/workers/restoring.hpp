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

}  // namespace scheduler
