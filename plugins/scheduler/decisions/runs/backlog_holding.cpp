#include "decisions/runs/backlog_holding.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <troupe/base/text.hpp>

#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/start_times.hpp"

namespace scheduler {
namespace {

void hold_stored_if_covered(book& with, const std::string& job, const run_in_line& stored) {
  auto& hold = trigger_of(with, job).backlog.hold;
  if (const auto* run = std::get_if<backlog_run>(&stored)) {
    const auto date = date_if_unmoved(with, job, *run);
    if (!date) return;
    move_in_backlog(with, job, *run, backlog_state::held, *date);
  } else {
    const auto& entry = std::get<postponed_run>(stored);
    if (entry.place.sequence > hold.sequence || is_held_by_restore(entry.place)) return;
    hold_postponed(with, job, entry, entry.place.until + hold.clock_offset);
  }
  if (hold.runs > 0) --hold.runs;
  with.budget.spend(work_kind::backlog_move);
}

}  // namespace

void begin_backlog_hold(book& with, const std::string& job, duration clock_offset) {
  auto& backlog = trigger_of(with, job).backlog;
  const auto held = backlog.held + count_held_postponed(with, job);
  const auto runs = backlog.total() - std::min(held, backlog.total());
  backlog.hold = runs == 0 ? backlog_hold{} : backlog_hold{backlog.sequence, runs, clock_offset};
}

void continue_backlog_hold(book& with, const std::string& job) {
  constexpr std::size_t page_runs = 8, accesses_per_run = 3, parameter_bytes_per_access = 2'048;
  auto& backlog = trigger_of(with, job).backlog;
  auto& hold = backlog.hold;
  const auto max_search = work_budget::share(work_kind::search) / 2;  // Fire times need the rest.
  while (backlog.is_being_held() && may_move_in_backlog(with) &&
         with.budget.spent(work_kind::search) < max_search) {
    const auto run_bytes = static_cast<std::size_t>(backlog.bytes / std::max(backlog.total(), 1U));
    with.budget.spend(work_kind::search,
                      page_runs * (accesses_per_run + (run_bytes / parameter_bytes_per_access)));
    auto page = read_stored_runs(with, job, hold.cursor, page_runs);
    for (const auto& run : page.runs)
      hold_stored_if_covered(with, job, run);
    hold.cursor = std::move(page.next);
    if (hold.cursor.starts_with(backlog_keys::held::tag))
      hold.cursor.assign(1, backlog_keys::dated::tag);
    // The runs that the walk has not met were deleted. A second walk makes sure of that.
    if (hold.cursor.empty() && std::exchange(hold.runs, 0) == 0) hold = {};
  }
}

void hold_if_covered(book& with, const std::string& job, const std::string& run) {
  if (!trigger_of(with, job).backlog.is_being_held()) return;
  if (auto stored = stored_in_backlog(with, job, run))
    hold_stored_if_covered(with, job, std::move(*stored));
  if (const auto* record = with.run(job, run); record != nullptr && record->is_postponed())
    hold_stored_if_covered(with, job, postponed_run{run, record->tenant, record->postponed});
}

void refuse_while_holding(book& with, const std::string& job) {
  const auto& backlog = trigger_of(with, job).backlog;
  if (!backlog.is_being_held()) return;
  refuse(troupe::error_code::node_exists,
         troupe::formatted("job \"{}\" is still sorting {} runs that a restore has held; try again "
                           "shortly, or release or dismiss all of its runs",
                           job, backlog.hold.runs));
}

}  // namespace scheduler
