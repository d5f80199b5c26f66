#include "codec/run_codec.hpp"

#include <utility>

#include <capnp/any.h>
#include <schemas/scheduler.capnp.h>

#include "codec/capnp_bytes.hpp"
#include "codec/placement_codec.hpp"
#include "codec/record_codec.hpp"
#include "codec/record_sizes.hpp"

namespace scheduler {
namespace {

/// Unless `is_full`, the struct has the size of the oldest release that knows the fields in use.
wire::RunRecord::Builder put_run_record(const run_record& record,
                                        capnp::AnyPointer::Builder pointer, bool is_full) {
  const bool is_extended = record.retained_end != 0 || record.repaired != 0;
  const bool is_newest = record.waiting || record.overlaps || record.handles_failure ||
                         record.released != 0 || !record.started_by.empty() ||
                         !record.repaired_by.empty();
  const bool has_inputs = !record.key.empty() || !record.tenant.empty() ||
                          record.priority != no_priority || record.deferred_tasks != 0;
  const auto [words, pointers] = has_inputs    ? std::pair{10U, 5U}
                                 : is_newest   ? std::pair{9U, 3U}
                                 : is_extended ? std::pair{8U, 1U}
                                               : std::pair{6U, 1U};
  const bool has_start_id = record.start_id != no_start_id;
  const bool is_placed = !record.placement.empty();
  auto root =
      is_full ? init_record<wire::RunRecord>(pointer, is_placed, 14, 8)
      : record.is_postponed()
          ? init_record<wire::RunRecord>(pointer, is_placed, 13, 5)
          : init_record<wire::RunRecord>(pointer, is_placed, has_start_id ? 11U : words, pointers);
  if (is_placed) {
    put_placement(record.placement, root.initPlacement());
    root.setPatientUntil(record.patient_until);
  }
  if (record.is_postponed()) {
    root.setPostponedUntil(record.postponed.until);
    root.setPostponedSequence(record.postponed.sequence);
    root.setPostponedRank(static_cast<std::uint8_t>(record.postponed.rank));
  }
  if (has_start_id) root.setStartId(record.start_id);
  if (has_inputs) {
    root.setKey(text_of(record.key));
    root.setTenant(text_of(record.tenant));
    root.setPriority(static_cast<std::int8_t>(record.priority));
    root.setDeferredTasks(record.deferred_tasks);
  }
  if (is_newest) {
    root.setWaiting(record.waiting);
    root.setOverlaps(record.overlaps);
    root.setHandlesFailure(record.handles_failure);
    root.setReleased(record.released);
    root.setStartedBy(text_of(record.started_by));
    root.setRepairedBy(text_of(record.repaired_by));
  }
  if (is_extended) {
    root.setRetainedEnd(record.retained_end);
    root.setRepaired(record.repaired);
    root.setAnnounced(record.announced);
  }
  root.setRevision(record.revision);
  root.setDue(record.due);
  root.setBegun(record.begun);
  root.setEnded(record.ended);
  root.setState(static_cast<std::uint8_t>(record.state));
  root.setCause(static_cast<std::uint8_t>(record.cause));
  root.setTasks(record.tasks);
  root.setOver(record.over);
  root.setFailed(record.failed);
  root.setCancelled(record.cancelled);
  root.setWithdrawn(record.withdrawn);
  root.setOverdue(record.overdue);
  root.setTimer(text_of(record.timer));
  return root;
}

bool read_run_record(wire::RunRecord::Reader root, run_record& to) {
  to.revision = root.getRevision();
  to.due = root.getDue();
  to.begun = root.getBegun();
  to.ended = root.getEnded();
  to.tasks = root.getTasks();
  to.over = root.getOver();
  to.failed = root.getFailed();
  to.cancelled = root.getCancelled();
  to.withdrawn = root.getWithdrawn();
  to.overdue = root.getOverdue();
  to.timer = string_of(root.getTimer());
  to.retained_end = root.getRetainedEnd();
  to.repaired = root.getRepaired();
  to.announced = root.getAnnounced();
  to.waiting = root.getWaiting();
  to.overlaps = root.getOverlaps();
  to.handles_failure = root.getHandlesFailure();
  to.released = root.getReleased();
  to.started_by = string_of(root.getStartedBy());
  to.repaired_by = string_of(root.getRepairedBy());
  to.key = string_of(root.getKey());
  to.tenant = string_of(root.getTenant());
  to.priority = std::int32_t{root.getPriority()};
  to.deferred_tasks = root.getDeferredTasks();
  to.start_id = root.getStartId();
  to.placement = placement_of(root.getPlacement());
  to.patient_until = root.getPatientUntil();
  to.postponed = {root.getPostponedUntil(), root.getPostponedSequence(), root.getPostponedRank()};
  return read_enum(root.getState(), 4, to.state) && read_enum(root.getCause(), 5, to.cause) &&
         to.postponed.rank <= most_priority;
}

}  // namespace

troupe::blob encode(const run_record& record) {
  return encoded<capnp::AnyPointer>(
      [&](capnp::AnyPointer::Builder pointer) { put_run_record(record, pointer, false); });
}

bool decode(std::string_view bytes, run_record& to) {
  const auto read = [&](wire::RunRecord::Reader root) -> std::optional<bool> {
    return read_run_record(root, to);
  };
  return decoded<wire::RunRecord>(bytes, read).value_or(false);
}

troupe::blob encode(const run_znode& znode) {
  if (znode.task_name.empty() && znode.parameters.empty()) return encode(znode.run);
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    auto root = put_run_record(znode.run, pointer, true);
    root.setTaskName(text_of(znode.task_name));
    root.setTask(data_of(znode.task.view()));
    root.setTaskWritten(znode.task_written.value);
    root.setParameters(data_of(znode.parameters));
  });
}

bool decode(std::string_view bytes, run_znode& to) {
  const auto read = [&](wire::RunRecord::Reader root) -> std::optional<bool> {
    if (!read_run_record(root, to.run)) return false;
    const auto task = root.getTask().asChars();
    to.task = troupe::blob{std::string_view{task.begin(), task.size()}};
    to.task_written = troupe::zxid{root.getTaskWritten()};
    to.parameters = string_of(root.getParameters());
    to.task_name = string_of(root.getTaskName());
    return true;
  };
  return decoded<wire::RunRecord>(bytes, read).value_or(false);
}

}  // namespace scheduler
