#include "decisions/calls/backlog_report.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "core/assignment/placement.hpp"
#include "core/cron/dates.hpp"
#include "core/runs/job.hpp"
#include "core/runs/job_inputs.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/tenant_counts.hpp"
#include "decisions/nodes/unconfirmed_stops.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/tasks/promises.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {
namespace {

std::string backlog_count(std::size_t count, const char* noun) {
  return troupe::formatted("{} {}{}", count, noun, count == 1 ? "" : "s");
}

bool is_at_max_active(const job_line& line) {
  return line.load.counted() >= line.rules.most_active;
}

bool has_drained_worker(book& with) {
  constexpr std::size_t max_workers = 16;
  const auto parent = with.paths().folder("workers");
  for (const auto& name : with.tree().children_after(parent, {}, max_workers)) {
    if (!is_name(name) || with.aside().has(with.paths().inbox(name))) continue;
    const auto* const holding = with.holding(name);
    if (holding != nullptr && holding->drain.holds(with.elapsed())) return true;
  }
  return false;
}

/// Returns "the label van", without the labels of features; an empty text if there is none.
std::string needed_labels_text(const std::vector<std::string>& labels) {
  std::vector<std::string> stated;
  for (const auto& label : labels)
    if (!label.starts_with(feature_label_prefix)) stated.push_back(label);
  if (stated.empty()) return {};
  return (stated.size() == 1 ? "the label " : "the labels ") + troupe::joined(stated, ", ");
}

/// Returns "the label or name north or west". `costs` is not empty.
std::string cheapest_workers_text(const resources& costs) {
  auto lowest = costs.begin()->second;
  for (const auto& cost : costs)
    lowest = std::min(lowest, cost.second);
  std::vector<std::string> names;
  for (const auto& cost : costs)
    if (cost.second == lowest) names.push_back(cost.first);
  return "the label or name " + troupe::joined(names, " or ");
}

/// Returns the clauses that follow the reason of a run in line, which is that of its whole job.
std::string placement_clauses(book& with, const run_placement& placement, instant due) {
  std::string text;
  if (const auto labels = needed_labels_text(placement.labels); !labels.empty())
    text = "; this run needs a worker with " + labels;
  const auto until = due + placement.patience;
  if (placement.patience > 0 && !placement.costs.empty() && until > with.now())
    text += troupe::formatted("; until {}, this run waits for a worker with {}",
                              local_time_text({}, until), cheapest_workers_text(placement.costs));
  return text;
}

struct class_obstacles {
  std::string busy;     ///< Why a class waits although a worker suits it.
  std::string missing;  ///< The worker that a class lacks.
};

/// Returns what the last batch has found out about the job's classes.
class_obstacles obstacles_of_classes(book& with, const std::string& job) {
  constexpr std::size_t max_classes = 8;
  const auto parent = with.paths().folder("ready"), prefix = job + ".";
  class_obstacles found;
  for (const auto& name : with.tree().children_after(parent, prefix, max_classes)) {
    if (!name.starts_with(prefix)) break;
    const auto path = std::string{parent}.append("/").append(name);
    if (is_outdated_class(with, job, path)) continue;
    const auto kind = look_into(with, path).what;
    const auto& stored = kind.obstacle;
    if (const auto missing = explain_missing_worker(with, path, kind); !missing.empty())
      found.missing = missing;
    else if (found.busy.empty())
      found.busy =
          "the job's next tasks wait for a busy worker" + (stored.empty() ? "" : ": " + stored);
  }
  return found;
}

/// Returns an empty text if the job has no class.
std::string why_classes_wait(book& with, const std::string& job) {
  const auto [busy, missing] = obstacles_of_classes(with, job);
  if (missing.empty()) return busy;
  if (busy.empty()) return "no worker can take the job's next tasks: " + missing;
  return troupe::formatted("{}, and no worker can take some of them", busy);
}

std::string why_in_line(book& with, const std::string& job) {
  return troupe::formatted("it is in the backlog, where {}{}{}",
                           backlog_count(trigger_of(with, job).backlog.in_line, "run"),
                           trigger_of(with, job).backlog.in_line == 1 ? " waits; " : " wait; ",
                           backlog_obstacle(with, job));
}

/// `in_line` caches the reason of the runs in line.
run_facts summary_in_backlog(book& with, const std::string& job, const backlog_run& run,
                             std::string& in_line) {
  run_facts summary{run.run, run_state::active, date_of(with, run)};
  summary.job = job;
  summary.revision = with.job(job)->revision;
  summary.started_by = run.inputs.user;
  summary.key = key_of_run(run.run, run.inputs.key);
  summary.tenant = run.inputs.tenant;
  summary.priority = run.inputs.priority;
  summary.placement = run.inputs.placement;
  summary.in_backlog = true;
  if (const auto date = date_if_unmoved(with, job, run)) {
    summary.due = *date;
    summary.waiting = why_run_is_held(job, run.run);
  } else if (run.state == backlog_state::scheduled) {
    summary.waiting = "its start time is " + local_time_text({}, summary.due);
  } else if (run.state == backlog_state::held) {
    summary.waiting = why_run_is_held(job, run.run);
  } else {
    if (in_line.empty()) in_line = why_in_line(with, job);
    summary.waiting =
        room_of_tenant(with, job, run.inputs.tenant) > 0
            ? in_line + placement_clauses(with, run.inputs.placement, summary.due)
            : "it is in the backlog, and its tenant has reached the job's tenant_limit";
    summary.overdue = !with.job(job)->deleted && is_overdue_in_line(with, job, summary.due);
  }
  return summary;
}

/// Counts the free slots that could take a run's first task, among the first workers.
std::size_t idle_slots(book& with, const std::string& job) {
  constexpr std::size_t max_workers = 200;
  const auto& known = with.definition(job, with.job(job)->revision);
  const auto first = known.graph.upstream_first.front();
  const open_task task{1, known.job.tasks[first].weight, &known.demands[first], job};
  std::size_t slots = 0;
  const auto parent = with.paths().folder("workers");
  for (const auto& id : with.tree().children_after(parent, {}, max_workers)) {
    const auto worker = available_worker(with, id);
    if (worker && obstacle_to(task, *worker) == obstacle::none) slots += worker->slots;
  }
  return room_in_pool(with, task.needs->pool, room_in_pool(with, std::string{all_tasks}, slots));
}

std::string explain_line(book& with, const std::string& job, const backlog_status& status) {
  auto text = troupe::formatted("backlog: {} in line, the oldest since {}; {}\n",
                                backlog_count(status.in_line, "run"),
                                local_time_text({}, status.oldest), backlog_obstacle(with, job));
  if (is_overdue_in_line(with, job, status.oldest))
    text += "backlog: the oldest run in line has missed its SLA\n";
  if (with.job(job)->paused || !is_at_max_active(line_of_job(with, job))) return text;
  if (const auto slots = idle_slots(with, job); slots > 0)
    text += troupe::formatted("backlog: max_active leaves {} idle; raise it\n",
                              backlog_count(slots, "slot"));
  return text;
}

std::string explain_retry_later(book& with, const std::string& job, const backlog_status& status) {
  const auto postponed =
      status.postponed - std::min(status.postponed, count_held_postponed(with, job));
  const auto runs = trigger_of(with, job).deferred + postponed;
  if (runs == 0) return {};
  const auto text = troupe::formatted("backlog: {} waiting for RetryLater, outside max_active",
                                      backlog_count(runs, "active run"));
  if (postponed == 0) return text + "\n";
  const auto due = local_time_text({}, status.postponed_due);
  if (status.postponed_due > with.now())
    return troupe::formatted("{}; the next is due at {}\n", text, due);
  return troupe::formatted("{}; the first has been due since {}; {}\n", text, due,
                           backlog_obstacle(with, job));
}

std::string explain_restore_wait(book& with, const std::string& job) {
  if (!waits_after_restore(with, job) || with.job(job)->deleted ||
      newest_definition(with, job).overlap.policy == overlap_policy::allow)
    return {};
  return troupe::formatted(
      "backlog: no run starts until {}, because {}; if no worker executes such a run, `troupe "
      "tasks release {} --no-wait` ends the wait\n",
      local_time_text({}, trigger_of(with, job).stopping_until + with.clock_offset()),
      restore_wait_reason, job);
}

std::string explain_events(book& with, const std::string& job) {
  const auto path = with.paths().events(job);
  const auto parent = with.tree().node(path);
  if (!parent || parent->stat.num_children == 0) return {};
  const auto events = static_cast<std::size_t>(parent->stat.num_children);
  return troupe::formatted("backlog: {} without a run yet, in {}\n", backlog_count(events, "event"),
                           path);
}

}  // namespace

std::string explain_obstacle(book& with, const class_record& kind) {
  if (kind.obstacle == to_string(obstacle::no_worker) && has_drained_worker(with))
    return "no worker takes tasks, and at least one is drained; `troupe tasks drain WORKER --undo` "
           "ends a drain";
  const auto& needs = kind.needs;
  if (kind.obstacle != to_string(obstacle::label) || !needs.is_patient || needs.costs.empty())
    return kind.obstacle;
  const auto labels = needed_labels_text(needs.labels);
  return troupe::formatted("no available worker has {}{}, which has the lowest cost",
                           labels.empty() ? labels : labels + " and ",
                           cheapest_workers_text(needs.costs));
}

std::string explain_missing_worker(book& with, std::string_view path, const class_record& kind) {
  if (auto cause = explain_obstacle(with, kind); cause != kind.obstacle) return cause;
  const auto labels = needed_labels_text(kind.needs.labels);
  if (kind.obstacle != to_string(obstacle::label) || labels.empty())
    return missing_worker(path, kind.obstacle);
  return troupe::formatted("{}: no available worker has {}", kind.obstacle, labels);
}

std::string backlog_obstacle(book& with, const std::string& job) {
  if (with.job(job)->deleted) return "the job is being deleted";
  if (trigger_of(with, job).backlog.is_being_held())
    return "the runs from before a restore are being held, and later runs start after that";
  if (with.job(job)->paused || all_are_paused(with)) return "the job is paused";
  const auto line = line_of_job(with, job);
  if (is_at_max_active(line)) {
    return troupe::formatted("the job has reached its limit of {} (max_active)",
                             backlog_count(line.rules.most_active, "active run"));
  }
  if (line.rules.policy != overlap_policy::allow && waits_after_restore(with, job))
    return restore_wait_reason;
  if (line.rules.policy != overlap_policy::allow && !line.load.is_idle())
    return "another run is active, and the job's runs must not overlap";
  if (!has_room_to_leave(with, job)) {
    return troupe::formatted(
        "the job's quota, the mount or the tree is full, so only {} runs are active at a time",
        max_runs_without_room);
  }
  if (const auto reason = why_classes_wait(with, job); !reason.empty())
    return reason + " (see `troupe tasks waiting`)";
  if (line.rules.tenant_limit > 0 && backlog_lanes{with, job}.all_heads().empty()) {
    return troupe::formatted("each waiting tenant has reached its limit of {} (tenant_limit)",
                             backlog_count(line.rules.tenant_limit, "active run"));
  }
  return "the next runs are about to start";
}

std::string obstacle_in_line(book& with, const std::string& job, const std::string& run) {
  const auto found = find_in_backlog(with, job, run);
  if (!found || found->state != backlog_state::in_line) return {};
  if (with.job(job)->paused || all_are_paused(with)) return backlog_obstacle(with, job);
  const auto classes = obstacles_of_classes(with, job);
  return classes.busy.empty() ? classes.missing : std::string{};
}

std::optional<run_facts> backlog_summary(book& with, const std::string& job,
                                         const std::string& run) {
  const auto found = find_in_backlog(with, job, run);
  if (!found) return std::nullopt;
  std::string in_line;
  return summary_in_backlog(with, job, *found, in_line);
}

std::string why_start_waits(book& with, const std::string& job, const std::string& run) {
  if (with.run(job, run) != nullptr) return waiting_reason(with, job, run);
  return backlog_summary(with, job, run).value_or(run_facts{}).waiting;
}

backlog_summaries list_backlog_summaries(book& with, const std::string& job,
                                         const std::string& after, std::size_t limit,
                                         const std::optional<std::string>& tenant) {
  auto page = list_backlog(with, job, after, limit, tenant);
  backlog_summaries summaries{{}, std::move(page.next)};
  std::string in_line;
  for (const auto& run : page.runs)
    if (!is_cut_off(with, job, run))
      summaries.runs.push_back(summary_in_backlog(with, job, run, in_line));
  return summaries;
}

std::string explain_backlog(book& with, const std::string& job) {
  const auto status = status_of_backlog(with, job);
  auto text = explain_restore_wait(with, job);
  if (status.deleting > 0)
    text +=
        troupe::formatted("backlog: removing {}\n", backlog_count(status.deleting, "deleted run"));
  if (status.in_line > 0) text += explain_line(with, job, status);
  if (const auto next = next_start_time(with, job)) {
    text += troupe::formatted("backlog: {} with a start time, the next {}\n",
                              backlog_count(status.scheduled, "run"),
                              local_time_text({}, next->at + with.clock_offset()));
  }
  if (const auto held = count_held_runs(with, job); held > 0) {
    text += troupe::formatted(
        "backlog: {} held, because of possible execution in the lost interval of a restore; "
        "`troupe tasks release {} [RUN]` lets them run, and `troupe tasks dismiss {} [RUN]` "
        "cancels them\n",
        backlog_count(held, "run"), job, job);
    constexpr std::size_t max_names = 100;
    const auto names = list_held_runs(with, job, max_names);
    text += troupe::formatted("held: {}", troupe::joined(names, " "));
    text += held > names.size() ? troupe::formatted(" and {} more\n", held - names.size()) : "\n";
  }
  if (const auto tenants = largest_tenants_text(status); !tenants.empty())
    text += troupe::formatted("backlog: {}\n", tenants);
  return text + explain_retry_later(with, job, status) + explain_events(with, job);
}

}  // namespace scheduler
