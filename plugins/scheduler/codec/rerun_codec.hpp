/// The progress of `rerun_failed` as bytes.
#pragma once

#include <string_view>

#include <troupe/base/blob.hpp>

#include "core/znodes/records.hpp"

namespace scheduler {

troupe::blob encode(const rerun_record& record);
/// Returns false if the bytes are corrupt.
bool decode(std::string_view bytes, rerun_record& to);

}  // namespace scheduler
