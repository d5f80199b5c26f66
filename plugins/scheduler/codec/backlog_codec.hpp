/// The records of a job's backlog as bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <schemas/scheduler.capnp.h>
#include <troupe/base/blob.hpp>

#include "core/znodes/records.hpp"

namespace scheduler {

void put(const backlog_record& record, wire::BacklogRecord::Builder to);
backlog_record backlog_of(wire::BacklogRecord::Reader from);
void put(const backlog_hold& hold, wire::BacklogHold::Builder to);
backlog_hold hold_of(wire::BacklogHold::Reader from);
void put(const backlog_deletion& deletion, wire::BacklogDeletion::Builder to);
backlog_deletion deletion_of(wire::BacklogDeletion::Reader from);

/// The run's name is not encoded.
troupe::blob encode(const backlog_run& run);
bool decode(std::string_view bytes, backlog_run& to);

troupe::blob encode(const run_placement& placement);
std::optional<run_placement> decode_placement(std::string_view bytes);

}  // namespace scheduler
