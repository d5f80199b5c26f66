#include "decisions/runs/backlog_offers.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "decisions/nodes/backlog_placements.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/stored_offers.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/runs/deferring.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {
namespace {

/// The class may go with its last offer, so the backlog keeps its `is_overtaken`.
void withdraw_offer(book& with, const std::string& job, const std::string& path) {
  const auto node = with.tree().node(troupe::parent_path(path));
  const auto kind = node ? decode_class(node->data.view()) : std::nullopt;
  auto& backlog = trigger_of(with, job).backlog;
  if (kind && kind->is_overtaken && backlog.has_line()) backlog.overtook = true;
  remove_offer(with, path);
}

void keep_offers(book& with, const std::string& job, const offer_set& wanted) {
  const auto stored = stored_offers(with, job);
  if (stored == wanted) return;
  for (const auto& path : stored)
    if (!wanted.contains(path)) withdraw_offer(with, job, path);
  const auto prefix = with.paths().folder("ready").size() + 1;
  std::string lines;
  for (const auto& path : wanted)
    lines.append(path, prefix).append("\n");
  const auto parent = with.paths().backlog(job);
  must(with.tree().set_data(parent, troupe::blob{lines}, troupe::any_version), "write", parent);
}

std::vector<task_name> start_for_class(book& with, const std::string& job, const std::string& kind,
                                       const lane_run& next) {
  if (!start_from_lane(with, job, next)) return {};
  auto tasks = ready_tasks_of(with, {job, next.run});
  const auto prefix = kind + "/";
  std::erase_if(tasks,
                [&](const task_name& name) { return !with.task(name)->place.starts_with(prefix); });
  return tasks;
}

/// The run may be late or patient, so its class is unknown. The slot's worker fits both.
std::vector<task_name> start_for_cheapest_worker(book& with, const std::string& job,
                                                 const lane_run& next) {
  if (!start_from_lane(with, job, next)) return {};
  const auto first_task = with.definition(job, with.job(job)->revision).first_task;
  auto tasks = ready_tasks_of(with, {job, next.run});
  std::erase_if(tasks, [&](const task_name& name) {
    const auto& task = *with.task(name);
    return task.definition != first_task || task.place.empty();
  });
  return tasks;
}

/// Adds those of the ring's next `limit` runs that are patient, in a lane that begins late.
void add_patient_runs(book& with, waiting_class& patient, const lane_group& late,
                      std::int32_t priority, std::size_t limit) {
  const auto& job = patient.what.job;
  const lane_group whole_ring{late.placement};
  std::set<std::string> late_tenants;
  instant since = 0;  // No run ages faster than the one that is ahead of it.
  for (const auto& run : backlog_lanes{with, job}.next_runs(whole_ring, priority, limit)) {
    since = std::max(since, run.since.time);
    if (run.since.time + late.patience <= with.elapsed()) {
      late_tenants.insert(run.owner.tenant);
    } else if (late_tenants.contains(run.owner.tenant)) {
      patient.first.push_back(
          {{job, {}, {}}, priority, since, {}, run.waits, whole_ring, run.owner.tenant});
    }
  }
}

/// One pass over the lanes of a job that has a free place.
class offer_renewal {
public:
  offer_renewal(book& with, const known_job& known)
      : with_(with), known_(known), job_(known.job.name), first_task_(known.first_task.value()),
        lanes_(with, job_) {}

  std::optional<instant> run() {
    for (const auto id : waiting_placements(with_, job_))
      offer_placement(id);
    lanes_.park_limited_lanes();
    if (wanted_.empty()) lanes_.require_lane();
    if (!wanted_.empty()) trigger_of(with_, job_).backlog.overtook = false;
    keep_offers(with_, job_, wanted_);
    for (const auto& [kind, offer] : timed_)
      end_start_timeouts(kind, offer);
    return alarm_;
  }

private:
  void ring_at(instant time) { alarm_ = std::min(time, alarm_.value_or(time)); }

  [[nodiscard]] duration start_timeout() const {
    return known_.job.tasks[first_task_].limits.schedule_to_start;
  }

  void offer_placement(backlog_keys::placement_id id) {
    const auto priorities = lanes_.priorities(id);
    if (priorities.empty()) return;
    const auto placement = stored_placement(with_, job_, id);
    const lane_group patient{id, placement.patience};
    offer_group(placement, patient, priorities);
    if (placement.patience == 0) return;
    offer_group(placement, {id, placement.patience, true}, priorities);
    for (const auto priority : priorities)
      if (const auto end = lanes_.next_end_of_patience(patient, priority)) ring_at(*end);
  }

  void offer_group(const run_placement& placement, const lane_group& group,
                   const std::vector<std::int32_t>& priorities) {
    const auto has_run = [&](std::int32_t priority) {
      return lanes_.next_run(group, priority).has_value();
    };
    if (std::ranges::none_of(priorities, has_run)) return;
    const bool is_patient = group.patience > 0 && !group.is_late;
    const auto kind = class_for(with_, class_of_task(known_, first_task_, placement, is_patient));
    constexpr duration class_retry_period = 1'000;
    if (kind.empty()) return ring_at(with_.elapsed() + class_retry_period);
    const auto path = offer_path(kind, group);
    wanted_.insert(path);
    if (with_.aside().has(kind)) return ring_at(with_.elapsed() + class_retry_period);
    auto offer = read_offer(with_, path);
    if (!offer) {
      add_offer(with_, path, offer.emplace(group, with_.elapsed()));
      if (trigger_of(with_, job_).backlog.overtook) mark_overtaken(kind);
    }
    if (start_timeout() > 0) timed_.emplace_back(kind, *offer);
  }

  void mark_overtaken(const std::string& kind) {
    auto record = look_into(with_, kind).what;
    record.is_overtaken = true;
    must(with_.tree().set_data(kind, encode(record), troupe::any_version), "write", kind);
  }

  /// A run whose time is over starts as if it had been READY all along, so its task's timer ends
  /// it.
  void end_start_timeouts(const std::string& kind, const lane_offer& offer) {
    for (const auto priority : lanes_.priorities(offer.lanes.placement)) {
      const auto head = lanes_.next_run(offer.lanes, priority);
      if (!head) continue;
      const auto since = std::max(head->waits.since, offer.since);
      ring_at(since + start_timeout());
      if (since + start_timeout() > with_.elapsed()) continue;
      for (const auto& name : start_for_class(with_, job_, kind, *head)) {
        auto& task = *with_.task(name);
        task.ready = since;
        rearm(with_, name, task);
      }
    }
  }

  book& with_;
  const known_job& known_;
  const std::string& job_;
  std::uint32_t first_task_;
  backlog_lanes lanes_;
  offer_set wanted_;
  std::vector<std::pair<std::string, lane_offer>> timed_;  ///< With the paths of their classes.
  std::optional<instant> alarm_;
};

}  // namespace

std::optional<instant> renew_offers(book& with, const std::string& job) {
  const auto& known = with.definition(job, with.job(job)->revision);
  if (known.first_task && free_places(with, job) > 0) return offer_renewal{with, known}.run();
  withdraw_offers(with, job);
  return std::nullopt;
}

void withdraw_offers(book& with, const std::string& job) { keep_offers(with, job, {}); }

bool may_have_stale_offers(book& with, const std::string& job) {
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr || trigger->backlog.sequence == 0) return false;
  return trigger->backlog.has_line() || !stored_offers(with, job).empty();
}

void list_offered_runs(book& with, waiting_class& kind, std::size_t limit) {
  if (kind.offers.empty()) return;
  const auto& job = kind.what.job;
  // A leader of 0.8.0 may have deleted the job, or changed its backlog, and has left the offers.
  const auto known = stored_offers(with, job);
  for (const auto& path : kind.offers)
    if (!known.contains(path)) remove_offer(with, path);
  if (known.empty() || with.aside().has(with.paths().trigger(job))) return;
  const auto tasks = kind.first.size();
  kind.places = free_places(with, job);
  backlog_lanes lanes{with, job};
  list_placeholders(with, kind, lanes, std::min(limit, kind.places));
  lanes.park_limited_lanes();
  if (kind.first.size() == tasks) with.events.backlog_jobs.insert(job);
}

std::optional<waiting_class> runs_behind_late_ones(book& with, const waiting_class& late,
                                                   std::size_t slots) {
  const auto limit = std::min(slots, late.places);
  std::optional<waiting_class> patient;
  const auto is_same_ring = [](const waiting_class::one& a, const waiting_class::one& b) {
    return a.lanes == b.lanes && a.priority == b.priority;
  };
  for (const auto ring : std::views::chunk_by(late.first, is_same_ring)) {
    const auto& head = ring.front();
    if (!head.lanes || !head.lanes->is_late || ring.size() >= limit) continue;
    if (!patient) patient = waiting_class{late.path, late.what, {}, 0, {}, late.places, true};
    add_patient_runs(with, *patient, *head.lanes, head.priority, limit);
  }
  if (!patient || patient->first.empty()) return std::nullopt;
  patient->what.needs.is_patient = !late.what.needs.costs.empty();
  return patient;
}

std::vector<task_name> start_offered_run(book& with, const std::string& kind,
                                         const waiting_class::one& placeholder) {
  const auto& job = placeholder.name.job;
  std::vector<task_name> tasks;
  on_behalf_of(with.paths().job(job), [&] {
    backlog_lanes lanes{with, job};
    const auto& group = placeholder.lanes.value();
    const auto next = lanes.next_run(group, placeholder.priority);
    lanes.park_limited_lanes();
    if (!next) return;
    const bool is_whole_ring = backlog_keys::has_patience(group.placement) && group.patience == 0;
    tasks = is_whole_ring ? start_for_cheapest_worker(with, job, *next)
                          : start_for_class(with, job, kind, *next);
  });
  return tasks;
}

}  // namespace scheduler
