#include "decisions/runs/rerun_failed.hpp"

#include <troupe/base/text.hpp>

#include "codec/rerun_codec.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/repair.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {
namespace {

constexpr std::size_t rerun_page_runs = 32;
/// A decision repairs runs with this many tasks in all, or a single larger run.
constexpr std::size_t max_rerun_tasks = 300;
/// The cost of a repair without its tasks, in the unit of `work_kind::run_task`.
constexpr std::size_t rerun_overhead = 8;

std::string rerun_path(book& with, const std::string& job) {
  return with.paths().trigger(job) + "/rerun";
}

bool has_place_for_rerun(book& with, const std::string& job) {
  const auto line = line_of_job(with, job);
  return line.load.counted() < line.rules.most_active;
}

bool is_covered(book& with, const std::string& job, const std::string& run,
                const rerun_record& request) {
  const auto* record = readable_run(with, job, run);
  return record != nullptr && record->state == run_state::failed &&
         with.bulk(job, run) == nullptr && elapsed_end(with, job, run) <= request.requested;
}

/// Returns false if the run has to wait for a later decision.
bool rerun_if_it_fits(book& with, const std::string& job, const std::string& run,
                      const rerun_record& request) {
  const auto tasks = with.run(job, run)->tasks;
  const bool fits = with.budget.spent(work_kind::run_task) == 0 ||
                    with.budget.spent(work_kind::run_task) + tasks <= max_rerun_tasks;
  if (!fits || !with.budget.may_write() || !has_place_for_rerun(with, job) || is_full(with, job))
    return false;
  with.budget.spend(work_kind::run_task, rerun_overhead + tasks);
  if (is_lost_request(with, job, request.requested + with.clock_offset()))
    add_hold_mark(with, job, run);
  if (auto problem = try_rerun(with, job, run, {.latest = request.latest, .user = request.user}))
    with.seen.notices.push_back({"scheduler_run_not_repaired", job, run, "", std::move(*problem)});
  if (with.run(job, run)->state != run_state::active) remove_hold_mark(with, job, run);
  return true;
}

/// Moves the cursor by at most one page, and returns the number of repairs.
std::size_t rerun_next_runs(book& with, const std::string& job, std::size_t max_repairs) {
  const auto path = rerun_path(with, job);
  const auto node = with.tree().node(path);
  if (!node) return 0;
  rerun_record request;
  const bool is_valid = decode(node->data.view(), request);
  const auto page = with.order_of(job).after(run_list::failed, request.after, rerun_page_runs);
  std::size_t repairs = 0;
  auto next = page.begin();
  for (; is_valid && next != page.end() && repairs < max_repairs; ++next) {
    if (const auto run = run_in_entry(*next); is_covered(with, job, run, request)) {
      if (!rerun_if_it_fits(with, job, run, request)) break;
      ++repairs;
    }
    request.after = *next;
  }
  if (!is_valid || (next == page.end() && page.size() < rerun_page_runs))
    must(with.tree().remove(path, troupe::any_version), "remove", path);
  else if (next != page.begin())
    must(with.tree().set_data(path, encode(request), troupe::any_version), "write", path);
  return repairs;
}

}  // namespace

std::size_t rerun_failed(book& with, const std::string& job, bool latest, const std::string& user) {
  const auto* record = with.job(job);
  if (record == nullptr || record->deleted) refuse_missing_job(job);
  require_run_order(with, job);
  const auto failed = with.order_of(job).size(run_list::failed);
  if (failed == 0) return 0;
  const auto path = rerun_path(with, job);
  const auto request = encode(rerun_record{{}, with.elapsed(), latest, user});
  if (with.tree().node(path))
    must(with.tree().set_data(path, request, troupe::any_version), "write", path);
  else
    must(with.tree().create({path, request, {}}, {}).error, "create", path);
  continue_rerun_failed(with, job);
  with.events.freed_jobs.push_back(job);  // This arms the job's trigger.
  return failed;
}

bool is_rerunning_failed(book& with, const std::string& job) {
  return with.tree().node(rerun_path(with, job)).has_value();
}

bool can_rerun_failed(book& with, const std::string& job) {
  return is_rerunning_failed(with, job) && !has_repairs_in_line(with, job) &&
         has_place_for_rerun(with, job);
}

void continue_rerun_failed(book& with, const std::string& job) {
  if (!has_repairs_in_line(with, job)) rerun_next_runs(with, job, rerun_page_runs);
}

bool has_repairs_in_line(book& with, const std::string& job) {
  if (!is_rerunning_failed(with, job) || with.job(job)->deleted) return false;
  const auto* known = readable_definition(with, job, with.job(job)->revision);
  return known != nullptr && known->job.overlap.backlog > 0;
}

bool repair_next_in_line(book& with, const std::string& job) {
  return rerun_next_runs(with, job, 1) > 0;
}

}  // namespace scheduler
