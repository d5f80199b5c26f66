#include "decisions/nodes/job_state.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

namespace scheduler {

void make_folders(book& with) {
  const auto& root = with.paths().root();
  for (auto slash = root.find('/', 1); slash != root.npos; slash = root.find('/', slash + 1))
    if (!with.tree().node(root.substr(0, slash)))
      create_node(with.tree(), root.substr(0, slash), {});
  if (!with.tree().node(root)) create_node(with.tree(), root, {});
  for (const char* name : {"jobs", "triggers", "runs", "workers", "inbox", "ready", "timers",
                           "pools", "history", "asked", "events", "once"}) {
    const auto path = with.paths().folder(name);
    if (!with.tree().node(path)) create_node(with.tree(), path, {});
  }
}

trigger_record& trigger_of(book& with, const std::string& job) {
  auto* trigger = with.trigger(job);
  if (trigger == nullptr) refuse_missing_job(job);
  return *trigger;
}

const job_definition& newest_definition(book& with, const std::string& job) {
  const auto* record = with.job(job);
  if (record == nullptr) refuse_missing_job(job);
  return with.definition(job, record->revision).job;
}

std::optional<schedule> schedule_of(book& with, const job_definition& job) {
  if (job.schedule.empty()) return std::nullopt;
  const auto* zone = with.common().zones(job.zone);
  if (zone == nullptr) {
    refuse(troupe::error_code::bad_arguments,
           troupe::formatted(
               "job \"{}\": \"{}\" is not in the leader's time zone database; install that zone "
               "(package tzdata) on every server, or change the job's timezone",
               job.name, job.zone));
  }
  auto when = parse_schedule(job.schedule, *zone, job.repeat_dst);
  if (!when) {
    refuse(troupe::error_code::bad_arguments,
           troupe::formatted("job \"{}\": {}", job.name, when.error().message));
  }
  when->skipped = {*zone, job.skip_dates};
  return std::move(*when);
}

bool all_are_paused(book& with) {
  const std::string all{all_tasks};
  if (with.aside().has(with.paths().pool(all))) return false;
  const auto* pool = with.pool(all);
  return pool != nullptr && pool->paused;
}

bool is_full(book& with, const std::string& job) {
  return with.tree().is_quota_full(with.paths().job(job));
}

void require_run_order(book& with, const std::string& job) {
  constexpr std::size_t max_adopted_runs = 1'000;
  auto order = with.order_of(job);
  if (order.is_complete()) return;
  for (const auto& run : with.tree().children_after(with.paths().runs(job), {}, max_adopted_runs))
    order.adopt(run);
  if (order.is_complete()) return;
  with.common().retention->crowded_jobs.insert(job);
  refuse(troupe::error_code::not_empty,
         troupe::formatted(
             "the runs of job \"{}\" are being indexed after an upgrade; try again in some "
             "seconds, and check that the tree, the mount and the job's quota have room",
             job));
}

void refuse_as_full(const std::string& job, const std::string& excess) {
  throw troupe::decision_refused{troupe::error_code::quota_exceeded,
                                 troupe::formatted("job \"{}\" has {}", job, excess),
                                 {.recipe_code = "job_full"}};
}

void require_quota(book& with, const std::string& job) {
  const auto path = with.paths().job(job);
  if (!with.tree().is_quota_full(path)) return;
  refuse(troupe::error_code::quota_exceeded,
         troupe::formatted("a quota of {} is full; delete runs, or raise {} (see `troupe quota`)",
                           path, with.tree().quota_at(path).fullest));
}

void keep_fence(book& with, const std::string& job, const task_record& task) {
  auto* trigger = with.trigger(job);
  if (trigger == nullptr) return;
  trigger->fence = std::max(trigger->fence, task.fence);
}

void bequeath_fence(book& with, const std::string& job) {
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr || trigger->fence <= with.mount_trigger().fence) return;
  auto kept = with.mount_trigger();
  kept.fence = trigger->fence;
  with.set_mount_trigger(std::move(kept));
}

std::uint64_t fence_floor(book& with) {
  return troupe::zxid::of(troupe::zxid{with.mount_trigger().fence}.epoch(), 1).value;
}

std::vector<task_name> tasks_of(book& with, const std::string& job, const std::string& run) {
  std::vector<task_name> names;
  with.commit_run(job, run);  // some may have been made by this decision
  for (auto& name : with.run_parts(job, run))
    if (!name.starts_with('~')) names.push_back({job, run, std::move(name)});
  return names;
}

bool is_frozen(book& with, const std::string& job, const std::string& run) {
  const auto* bulk = with.bulk(job, run);
  return bulk != nullptr && bulk->phase != bulk_phase::release;
}

bool is_stopping(book& with, const std::string& job, const std::string& run) {
  const auto* bulk = with.bulk(job, run);
  return bulk != nullptr &&
         (bulk->phase == bulk_phase::cancel || bulk->phase == bulk_phase::remove);
}

bool is_being_deleted(book& with, const std::string& job, const std::string& run) {
  const auto* record = with.job(job);
  if (record == nullptr || record->deleted) return true;
  const auto* bulk = with.bulk(job, run);
  return bulk != nullptr && bulk->phase == bulk_phase::remove;
}

const known_job* readable_definition(book& with, const std::string& job, std::uint32_t revision) {
  try {
    return &with.definition(job, revision);
  } catch (const troupe::decision_refused&) {
    return nullptr;
  }
}

}  // namespace scheduler
