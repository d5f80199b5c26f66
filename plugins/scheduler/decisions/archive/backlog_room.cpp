#include "decisions/archive/backlog_room.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "decisions/archive/past_size.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// A run that only holds its key in the history takes so much more than a waiting one.
constexpr std::size_t key_record_growth = 360;
/// The tasks of about 170,000 runs. No more can end within `result_grace`, and older ones can go.
constexpr std::size_t max_recent_task_bytes = 64 << 20;

/// The notes can be too high, because runs leave a backlog without changing them.
void renew_backlog_reserves(book& with) {
  constexpr std::size_t max_renewed_jobs = 100, accesses_per_job = 3;
  auto& notes = with.common().retention->backlogs;
  if (std::exchange(notes.renewed_at, with.elapsed()) == with.elapsed()) return;
  std::vector<std::pair<std::size_t, std::string>> largest;
  largest.reserve(notes.jobs().size());
  for (const auto& [job, reserve] : notes.jobs())
    largest.emplace_back(reserve.bytes, job);
  std::ranges::sort(largest, std::ranges::greater{});
  largest.resize(std::min(largest.size(), max_renewed_jobs));
  with.budget.spend(work_kind::search, accesses_per_job * largest.size());
  for (const auto& [bytes, job] : largest)
    note_backlog_reserve(with, job);
}

}  // namespace

std::size_t backlog_reserve(book& with, const std::string& job, std::size_t added_bytes) {
  const auto& backlog = trigger_of(with, job).backlog;
  const std::size_t runs = backlog.size() + (added_bytes > 0 ? 1U : 0U);
  if (runs == 0) return 0;
  const auto task_bytes = runs * tasks_at_first(newest_definition(with, job)) * small_record_bytes;
  const auto growth = (runs * key_record_growth) + std::min(task_bytes, max_recent_task_bytes);
  const auto ended_bytes = static_cast<std::size_t>(backlog.bytes) + added_bytes + growth;
  return growth + (ended_bytes / 4);
}

void note_backlog_reserve(book& with, const std::string& job) {
  auto& notes = with.common().retention->backlogs;
  try {
    const auto* record = with.aside().has_job(with.paths(), job) ? nullptr : with.job(job);
    const auto bytes = record == nullptr || record->deleted ? 0 : backlog_reserve(with, job);
    notes.set(job, bytes);
    if (bytes > 0) notes.set_quota(job, with.tree().quota_at(with.paths().job(job)).fullest);
  } catch (const troupe::decision_refused&) {
    notes.set(job, 0);  // The leader's loop quarantines a corrupt job, and reports it.
  }
}

std::size_t reserve_for_run(book& with, const std::string& job, std::size_t run_bytes) {
  auto& notes = with.common().retention->backlogs;
  const auto path = with.paths().job(job);
  const auto own = backlog_reserve(with, job, run_bytes);
  if (!with.tree().has_room(path, run_bytes + own + notes.total_without(job))) {
    renew_backlog_reserves(with);
    const auto in_mount = run_bytes + own + notes.total_without(job);
    if (!with.tree().has_room(with.paths().folder("runs"), in_mount)) return in_mount;
    const auto quota = with.tree().quota_at(path).fullest;
    auto in_quota = run_bytes + own;
    for (const auto& [other, reserve] : notes.jobs())
      if (other != job && reserve.quota == quota) in_quota += reserve.bytes;
    if (!with.tree().has_room(path, in_quota)) return in_quota;
  }
  notes.set(job, own);
  return 0;
}

}  // namespace scheduler
