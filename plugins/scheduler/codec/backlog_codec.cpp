#include "codec/backlog_codec.hpp"

#include "codec/capnp_bytes.hpp"
#include "codec/placement_codec.hpp"
#include "codec/record_sizes.hpp"

namespace scheduler {

void put(const backlog_record& record, wire::BacklogRecord::Builder to) {
  to.setInLine(record.in_line);
  to.setScheduled(record.scheduled);
  to.setHeld(record.held);
  to.setBytes(record.bytes);
  to.setSequence(record.sequence);
  to.setLastTurn(data_of(record.last_turn));
  to.setOvertook(record.overtook);
  to.setHeldFrom(record.decided.from);
  // `keepsLine` implies the end of time, which is stored as 0.
  to.setHeldUntil(record.decided.keeps_line ? 0 : record.decided.until);
  to.setKeepsLine(record.decided.keeps_line);
  to.setDismissesHeld(record.decided.dismisses);
  to.setRestoreEpoch(record.restore_epoch);
  to.setRestored(record.restored);
  to.setRestoredAt(record.restored_at);
  to.setRepairedLast(record.repaired_last);
}

backlog_record backlog_of(wire::BacklogRecord::Reader from) {
  return {.in_line = from.getInLine(),
          .scheduled = from.getScheduled(),
          .held = from.getHeld(),
          .bytes = from.getBytes(),
          .sequence = from.getSequence(),
          .last_turn = string_of(from.getLastTurn()),
          .overtook = from.getOvertook(),
          .decided = {from.getHeldFrom(),
                      from.getKeepsLine() ? held_decision::end_of_time : from.getHeldUntil(),
                      from.getDismissesHeld(), from.getKeepsLine()},
          .restore_epoch = from.getRestoreEpoch(),
          .restored = from.getRestored(),
          .restored_at = from.getRestoredAt(),
          .repaired_last = from.getRepairedLast()};
}

void put(const backlog_hold& hold, wire::BacklogHold::Builder to) {
  to.setSequence(hold.sequence);
  to.setRuns(hold.runs);
  to.setClockOffset(hold.clock_offset);
  to.setCursor(data_of(hold.cursor));
}

backlog_hold hold_of(wire::BacklogHold::Reader from) {
  return {from.getSequence(), from.getRuns(), from.getClockOffset(), string_of(from.getCursor())};
}

void put(const backlog_deletion& deletion, wire::BacklogDeletion::Builder to) {
  auto list = to.initCutoffs(static_cast<unsigned>(deletion.cutoffs.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& cutoff = deletion.cutoffs[i];
    if (cutoff.tenant) list[i].setTenant(text_of(*cutoff.tenant));
    list[i].setAllTenants(!cutoff.tenant);
    list[i].setSequence(cutoff.sequence);
    list[i].setRuns(cutoff.runs);
  }
  to.setCursor(data_of(deletion.cursor));
}

backlog_deletion deletion_of(wire::BacklogDeletion::Reader from) {
  backlog_deletion deletion{.cursor = string_of(from.getCursor())};
  for (const auto stored : from.getCutoffs()) {
    backlog_cutoff cutoff{.sequence = stored.getSequence(), .runs = stored.getRuns()};
    if (!stored.getAllTenants()) cutoff.tenant = string_of(stored.getTenant());
    deletion.cutoffs.push_back(std::move(cutoff));
  }
  return deletion;
}

troupe::blob encode(const backlog_run& run) {
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    const bool has_start_id = run.inputs.start_id != no_start_id;
    const bool is_placed = !run.inputs.placement.empty();
    auto root = init_record<wire::BacklogRun>(pointer, is_placed, has_start_id ? 4 : 3, 4);
    if (is_placed) put_placement(run.inputs.placement, root.initPlacement());
    if (has_start_id) root.setStartId(run.inputs.start_id);
    root.setSequence(run.sequence);
    root.setTime(run.time);
    root.setState(static_cast<std::uint8_t>(run.state));
    root.setPriority(static_cast<std::int8_t>(run.inputs.priority));
    root.setRank(static_cast<std::uint8_t>(run.rank));
    root.setIsDate(run.is_date);
    root.setWasInLine(run.was_in_line);
    root.setAllowEmpty(run.inputs.allow_empty);
    if (!run.inputs.parameters.empty()) root.setParameters(data_of(run.inputs.parameters));
    if (!run.inputs.tenant.empty()) root.setTenant(text_of(run.inputs.tenant));
    if (!run.inputs.key.empty()) root.setKey(text_of(run.inputs.key));
    if (!run.inputs.user.empty()) root.setUser(text_of(run.inputs.user));
  });
}

bool decode(std::string_view bytes, backlog_run& to) {
  const auto read = [&](wire::BacklogRun::Reader root) -> std::optional<bool> {
    to.sequence = root.getSequence();
    to.time = root.getTime();
    to.inputs.priority = std::int32_t{root.getPriority()};
    to.rank = root.getRank();
    to.is_date = root.getIsDate();
    to.was_in_line = root.getWasInLine();
    to.inputs.allow_empty = root.getAllowEmpty();
    to.inputs.parameters = string_of(root.getParameters());
    to.inputs.tenant = string_of(root.getTenant());
    to.inputs.key = string_of(root.getKey());
    to.inputs.user = string_of(root.getUser());
    to.inputs.start_id = root.getStartId();
    to.inputs.placement = placement_of(root.getPlacement());
    return read_enum(root.getState(), 3, to.state) && to.rank <= most_priority &&
           to.inputs.priority >= no_priority && to.inputs.priority <= most_priority &&
           to.inputs.tenant.size() <= max_tenant_bytes;
  };
  return decoded<wire::BacklogRun>(bytes, read).value_or(false);
}

troupe::blob encode(const run_placement& placement) {
  return encoded<wire::Placement>([&](auto root) { put_placement(placement, root); });
}

std::optional<run_placement> decode_placement(std::string_view bytes) {
  const auto read = [](wire::Placement::Reader root) -> std::optional<run_placement> {
    return placement_of(root);
  };
  return decoded<wire::Placement>(bytes, read);
}

}  // namespace scheduler
