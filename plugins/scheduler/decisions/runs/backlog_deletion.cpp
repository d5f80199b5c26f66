#include "decisions/runs/backlog_deletion.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <troupe/base/text.hpp>

#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/backlog_holding.hpp"
#include "decisions/runs/deleting.hpp"

namespace scheduler {
namespace {

/// Every lookup compares a run with all cut-offs.
constexpr std::size_t max_backlog_cutoffs = 32;
/// A postponed run can have 100 tasks, so the budget is asked after few runs.
constexpr std::size_t deletion_page_runs = 8;

[[noreturn]] void refuse_further_cutoff(book& with, const std::string& job) {
  refuse(troupe::error_code::node_exists,
         troupe::formatted("job \"{}\" is still removing {} deleted runs from its backlog; try "
                           "again shortly, or delete the whole backlog",
                           job, runs_cut_off(trigger_of(with, job))));
}

/// Returns the number of runs that no earlier cut-off has covered.
std::uint32_t cut_off_all(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  const auto runs = trigger.backlog.total() - runs_cut_off(trigger);
  if (runs > 0)
    trigger.deletion.cutoffs = {{{}, trigger.backlog.sequence, trigger.backlog.total()}};
  return runs;
}

std::uint32_t cut_off_tenant(book& with, const std::string& job, const std::string& tenant) {
  auto& trigger = trigger_of(with, job);
  auto& cutoffs = trigger.deletion.cutoffs;
  const backlog_cutoff added{tenant, trigger.backlog.sequence, runs_of_tenant(with, job, tenant)};
  if (added.runs == 0) return 0;
  // A cut-off for all tenants does not know how many of its runs belong to this one.
  if (!cutoffs.empty() && !cutoffs.front().tenant) refuse_further_cutoff(with, job);
  const auto earlier = std::ranges::find(cutoffs, added.tenant, &backlog_cutoff::tenant);
  if (earlier != cutoffs.end()) return added.runs - std::exchange(*earlier, added).runs;
  if (cutoffs.size() >= max_backlog_cutoffs) refuse_further_cutoff(with, job);
  cutoffs.push_back(added);
  return added.runs;
}

/// The run's entry in the backlog is gone already. A quarantined run may be corrupt.
void delete_postponed_run(book& with, const std::string& job, const postponed_run& entry) {
  constexpr std::size_t run_overhead = 4;  // In tasks.
  const auto node = with.tree().node(with.paths().run(job, entry.run));
  if (!node) return;
  if (!with.aside().has_run(with.paths(), job, entry.run)) {
    const auto* run = with.run(job, entry.run);
    if (!run->is_postponed() || run->postponed.sequence > entry.place.sequence) return;
  }
  with.budget.spend(work_kind::batch_task,
                    run_overhead + static_cast<std::size_t>(node->stat.num_children));
  delete_run(with, job, entry.run);
}

void remove_stored_if_cut_off(book& with, const std::string& job, const run_in_line& stored) {
  const auto& deletion = trigger_of(with, job).deletion;
  if (const auto* run = std::get_if<backlog_run>(&stored)) {
    if (!is_cut_off(deletion, run->inputs.tenant, run->sequence)) return;
    remove_from_backlog(with, job, *run);
  } else {
    const auto& entry = std::get<postponed_run>(stored);
    if (!is_cut_off(deletion, entry.tenant, entry.place.sequence)) return;
    remove_postponed(with, job, entry);
    delete_postponed_run(with, job, entry);
  }
  with.budget.spend(work_kind::backlog_deletion);
}

/// Pays for reading one more page of runs, if the deletion needs that and the decision can.
bool begin_deletion_page(book& with, const std::string& job) {
  constexpr std::size_t parameter_bytes_per_access = 2'048, accesses_per_run = 3;
  const auto& trigger = trigger_of(with, job);
  auto& budget = with.budget;
  const auto max_search = work_budget::share(work_kind::search) / 2;  // Fire times need the rest.
  if (trigger.deletion.cutoffs.empty() || !budget.may_write() ||
      !budget.allows(work_kind::backlog_deletion, deletion_page_runs) ||
      !budget.allows(work_kind::batch_task) || budget.spent(work_kind::search) >= max_search)
    return false;
  if (trigger.backlog.total() == 0) refuse_unreadable(with.paths().trigger(job));
  const auto run_bytes = static_cast<std::size_t>(trigger.backlog.bytes / trigger.backlog.total());
  budget.spend(work_kind::search,
               deletion_page_runs * (accesses_per_run + run_bytes / parameter_bytes_per_access));
  return true;
}

/// Takes a tenant's deleted runs from the front of its own orders, and reads no other tenant's run.
void remove_tenant_runs(book& with, const std::string& job, const std::string& tenant) {
  for (bool has_removed = true; has_removed && begin_deletion_page(with, job);) {
    const auto before = with.budget.spent(work_kind::backlog_deletion);
    for (const auto& run : first_runs_of_tenant(with, job, tenant, deletion_page_runs))
      remove_stored_if_cut_off(with, job, run);
    has_removed = with.budget.spent(work_kind::backlog_deletion) > before;
  }
}

}  // namespace

std::uint32_t delete_backlog_runs(book& with, const std::string& job,
                                  const std::optional<std::string>& tenant) {
  const auto* record = with.job(job);
  if (record == nullptr || record->deleted) refuse_missing_job(job);
  const auto runs = tenant ? cut_off_tenant(with, job, *tenant) : cut_off_all(with, job);
  if (runs == 0) return 0;
  // A tenant needs the walk only for runs that were scheduled or held below level 9.
  trigger_of(with, job).deletion.cursor.assign(tenant ? 1 : 0, backlog_keys::held::tag);
  if (tenant) remove_tenant_runs(with, job, *tenant);
  continue_backlog_deletion(with, job);
  with.events.freed_jobs.push_back(job);  // This arms the job's timer.
  with.seen.notices.push_back(
      {"scheduler_backlog_deleted", job, "", "",
       troupe::formatted("runs deleted from the backlog: {}{}", runs,
                         tenant ? troupe::formatted(", of the tenant \"{}\"", *tenant) : "")});
  return runs;
}

void continue_backlog_deletion(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  // One tenant in a decision, so that the walk gets a part of the budget.
  if (const auto& cutoffs = trigger.deletion.cutoffs; !cutoffs.empty()) {
    if (const auto tenant = cutoffs.front().tenant) remove_tenant_runs(with, job, *tenant);
  }
  while (begin_deletion_page(with, job)) {
    // A run that comes due moves before the cursor, so the walk starts again after the last page.
    auto page = read_stored_runs(with, job, trigger.deletion.cursor, deletion_page_runs);
    trigger.deletion.cursor = std::move(page.next);
    for (const auto& run : page.runs)
      remove_stored_if_cut_off(with, job, run);
  }
}

void remove_if_cut_off(book& with, const std::string& job, const std::string& run) {
  // A corrupt record must not keep a call from deleting its run or job.
  if (with.aside().has_run(with.paths(), job, run) || with.aside().has(with.paths().trigger(job)))
    return;
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr ||
      (trigger->deletion.cutoffs.empty() && !trigger->backlog.is_being_held()) ||
      with.job(job)->deleted)
    return;
  hold_if_covered(with, job, run);
  if (auto stored = stored_in_backlog(with, job, run))
    remove_stored_if_cut_off(with, job, std::move(*stored));
  if (const auto* record = with.run(job, run); record != nullptr && record->is_postponed())
    remove_stored_if_cut_off(with, job, postponed_run{run, record->tenant, record->postponed});
}

bool discard_if_cut_off(book& with, const std::string& job, const backlog_deletion& deletion,
                        const run_in_line& taken) {
  if (const auto* run = std::get_if<backlog_run>(&taken))
    return is_cut_off(deletion, run->inputs.tenant, run->sequence);
  const auto& entry = std::get<postponed_run>(taken);
  if (!is_cut_off(deletion, entry.tenant, entry.place.sequence)) return false;
  delete_postponed_run(with, job, entry);
  return true;
}

}  // namespace scheduler
