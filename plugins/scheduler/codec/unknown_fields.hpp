/// Keeps the fields that a later release has added to a record.
#pragma once

#include <troupe/base/blob.hpp>

#include "core/znodes/records.hpp"

namespace scheduler {

/// Encodes `record` together with the fields of `stored` that this release does not know, except
/// those inside lists. Without such fields, the result is that of `encode`.
template <class Record>
troupe::blob encode_update(const Record& record, const troupe::blob& stored);

}  // namespace scheduler
