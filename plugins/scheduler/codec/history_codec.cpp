#include "codec/history_codec.hpp"

#include <schemas/scheduler.capnp.h>

#include "codec/attempt_codec.hpp"
#include "codec/capnp_bytes.hpp"
#include "codec/placement_codec.hpp"
#include "core/runs/names.hpp"

namespace scheduler {
namespace {

/// An empty text takes no room.
void put_history_summary(const run_facts& run, wire::HistoryRecord::Builder root) {
  root.setRun(text_of(run.run));
  root.setState(static_cast<std::uint8_t>(run.state));
  root.setDue(run.due);
  root.setBegun(run.begun);
  root.setEnded(run.ended);
  root.setRevision(run.revision);
  root.setTaskCount(run.tasks);
  root.setOverdue(run.overdue);
  root.setPriority(static_cast<std::int8_t>(run.priority));
  root.setKeyUntil(run.key_until);
  root.setStartId(run.start_id);
  if (!run.started_by.empty()) root.setStartedBy(text_of(run.started_by));
  if (!run.repaired_by.empty()) root.setRepairedBy(text_of(run.repaired_by));
  if (!run.key.empty() && !run.run.starts_with("k-")) root.setKey(text_of(run.key));
  if (!run.tenant.empty()) root.setTenant(text_of(run.tenant));
  if (!run.placement.empty()) put_placement(run.placement, root.initPlacement());
}

bool read_history_summary(wire::HistoryRecord::Reader root, run_facts& run) {
  run.run = string_of(root.getRun());
  run.due = root.getDue();
  run.begun = root.getBegun();
  run.ended = root.getEnded();
  run.revision = root.getRevision();
  run.tasks = root.getTaskCount();
  run.overdue = root.getOverdue();
  run.priority = std::int32_t{root.getPriority()};
  run.key_until = root.getKeyUntil();
  run.start_id = root.getStartId();
  run.started_by = string_of(root.getStartedBy());
  run.repaired_by = string_of(root.getRepairedBy());
  run.key = key_of_run(run.run, string_of(root.getKey()));
  run.tenant = string_of(root.getTenant());
  run.placement = placement_of(root.getPlacement());
  return !run.run.empty() && read_enum(root.getState(), 4, run.state);
}

void put_history_task(const task_outcome& task, wire::HistoryTask::Builder to) {
  to.setName(text_of(task.name));
  to.setState(static_cast<std::uint8_t>(task.state));
  to.setWhy(static_cast<std::uint8_t>(task.why));
  to.setOverdue(task.overdue);
  to.setAttemptCount(task.attempt_count);
  to.setFirstReady(task.first_ready);
  auto attempts = to.initAttempts(static_cast<unsigned>(task.attempts.size()));
  for (unsigned i = 0; i < attempts.size(); ++i)
    put_stored_attempt(task.attempts[i], attempts[i]);
}

bool read_history_task(wire::HistoryTask::Reader from, task_outcome& task) {
  task.name = string_of(from.getName());
  task.overdue = from.getOverdue();
  task.attempt_count = from.getAttemptCount();
  task.first_ready = from.getFirstReady();
  for (const auto attempt : from.getAttempts())
    if (!read_stored_attempt(attempt, task.attempts.emplace_back())) return false;
  return read_enum(from.getState(), task_states, task.state) &&
         read_enum(from.getWhy(), reasons, task.why);
}

}  // namespace

troupe::blob encode_history_record(const run_outcome& outcome) {
  return encoded<wire::HistoryRecord>([&](wire::HistoryRecord::Builder root) {
    put_history_summary(outcome.summary.value(), root);
    root.setHasMoreTasks(outcome.has_more_tasks);
    if (outcome.tasks.empty()) return;
    auto tasks = root.initTasks(static_cast<unsigned>(outcome.tasks.size()));
    for (unsigned i = 0; i < tasks.size(); ++i)
      put_history_task(outcome.tasks[i], tasks[i]);
  });
}

std::optional<run_outcome> decode_history_record(std::string_view bytes, history_detail detail) {
  const auto read = [detail](wire::HistoryRecord::Reader root) -> std::optional<run_outcome> {
    run_outcome outcome;
    if (!read_history_summary(root, outcome.summary.emplace(run_facts{}))) return std::nullopt;
    outcome.has_more_tasks = root.getHasMoreTasks();
    if (detail == history_detail::summary) return outcome;
    for (const auto task : root.getTasks())
      if (!read_history_task(task, outcome.tasks.emplace_back())) return std::nullopt;
    return outcome;
  };
  return decoded<wire::HistoryRecord>(bytes, read);
}

}  // namespace scheduler
