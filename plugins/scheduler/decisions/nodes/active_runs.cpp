#include "decisions/nodes/active_runs.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/tenant_counts.hpp"
#include "decisions/nodes/unconfirmed_stops.hpp"

namespace scheduler {
namespace {

/// Begins the key of a packed entry, which so sorts after the names of all runs.
constexpr char packed_entry_mark = '~';

/// The list `waiting` or `executing`. A run's key is its name at level 8. From level 9 it is its
/// entry in the `run_order`, so that the runs of one transaction share a chunk.
class active_list {
public:
  active_list(book& with, const std::string& job, job_list list)
      : with_(with), job_(job), lists_(with.lists_of(job)), list_(list) {}

  void insert(const std::string& run, const std::string& value) {
    const bool is_added = lists_.insert(list_, lists_.packs() ? packed_key(run) : run, value);
    TROUPE_CHECK(is_added, "a job with a run has its trigger");
  }

  /// Returns the run's key and value.
  std::optional<packed_index::entry> find(const std::string& run) {
    for (const bool is_packed : {lists_.packs(), !lists_.packs()}) {
      auto key = is_packed ? packed_key(run) : run;
      if (auto value = lists_.find(list_, key))
        return packed_index::entry{std::move(key), std::move(*value)};
    }
    return std::nullopt;
  }

  /// Returns the entry's value, or nothing if there was no such entry.
  std::optional<std::string> erase(const std::string& run) {
    auto entry = find(run);
    if (!entry) return std::nullopt;
    lists_.erase(list_, entry->first);
    return std::move(entry->second);
  }

private:
  std::string packed_key(const std::string& run) {
    return packed_entry_mark +
           order_entry(with_.run_creation(job_, run).value_or(troupe::zxid{}), run);
  }

  book& with_;
  const std::string& job_;
  job_lists& lists_;
  const job_list list_;
};

/// Refuses the decision if the list is empty, although the trigger counts entries.
std::string first_active_key(book& with, const std::string& job, job_list list) {
  auto key = with.lists_of(job).first(list);
  if (key.empty()) refuse_unreadable(with.paths().trigger(job));
  return key;
}

/// Tickets sort in the order of their issue, and end with a dot and the run's name.
std::string line_ticket(troupe::zxid issued, std::uint32_t position, const std::string& run) {
  return troupe::hex_number(issued.value, 16) + troupe::hex_number(position, 4) + "." + run;
}

/// The data of a deferred run's entry among the executing ones.
constexpr const char* deferred_mark = "deferred";

void index_as_executing(book& with, const std::string& job, const std::string& run,
                        bool is_deferred = false) {
  active_list{with, job, job_list::executing}.insert(run, is_deferred ? deferred_mark : "");
  auto& trigger = trigger_of(with, job);
  ++trigger.indexed_executing;
  if (is_deferred) ++trigger.deferred;
}

/// Returns false if the index does not have the run as a waiting one.
bool leave_line(book& with, const std::string& job, const std::string& run) {
  auto& count = trigger_of(with, job).indexed_waiting;
  const auto ticket =
      count == 0 ? std::nullopt : active_list{with, job, job_list::waiting}.erase(run);
  if (!ticket) return false;
  with.lists_of(job).erase(job_list::line, *ticket);
  --count;
  return true;
}

void count_indexed_runs(book& with, const std::string& job, job_line& line) {
  const auto& trigger = trigger_of(with, job);
  auto& load = line.load;
  load.active += trigger.indexed_executing + trigger.indexed_waiting;
  load.executing += trigger.indexed_executing;
  if (trigger.indexed_executing > 0) {
    line.last_executing.clear();
    // A count without entries would hold the job's runs back for ever, and without an error.
    if (line.rules.policy != overlap_policy::allow || load.counted() >= line.rules.most_active)
      first_active_key(with, job, job_list::executing);
  }
  if (trigger.indexed_waiting == 0) return;
  auto name = first_active_key(with, job, job_list::line);
  name.erase(0, name.find('.') + 1);
  const auto* run = readable_run(with, job, name);
  if (run == nullptr) {
    ++load.executing;
    line.last_executing = name;
    return;
  }
  if (!run->waiting) refuse_unreadable(with.paths().run(job, name));
  const auto arrival = [&](const std::string& waiting) {
    const auto& record = *with.run(job, waiting);
    // `rerun_failed` repairs the runs of one transaction in the order of their names.
    return std::tuple{turn_time(with, record), with.run_zxids(job, waiting).created.value,
                      record.repaired == 0 ? std::string{} : waiting};
  };
  // Within one decision, a backfill's run, which is listed, arrives last.
  if (load.waiting == 0 || arrival(name) <= arrival(line.first_waiting)) line.first_waiting = name;
  load.waiting += trigger.indexed_waiting;
}

}  // namespace

void add_active_run(book& with, const std::string& job, const std::string& run) {
  auto& trigger = trigger_of(with, job);
  const auto& record = *with.run(job, run);
  TROUPE_CHECK(record.state == run_state::active, "a finished run is counted as active");
  count_for_tenant(with, job, run, record.tenant);
  const std::size_t max_listed = with.common().counts.listed;
  const bool is_list_full = trigger.active.size() >= 2 * max_listed;
  if (record.cause == run_cause::backfill ||
      (newest_definition(with, job).overlap.most_active <= max_listed && !is_list_full))
    return trigger.active.push_back(run);
  with.budget.spend(work_kind::search,
                    10);  // A source then leaves its further requests to the next decision.
  if (!record.waiting) return index_as_executing(with, job, run);
  const auto ticket = line_ticket(with.tree().next_zxid(), trigger.indexed_waiting++, run);
  active_list{with, job, job_list::waiting}.insert(run, ticket);
  with.lists_of(job).insert(job_list::line, ticket);
}

void remove_active_run(book& with, const std::string& job, const std::string& run) {
  auto& trigger = trigger_of(with, job);
  uncount_for_tenant(with, job, run);
  if (std::erase(trigger.active, run) > 0 || leave_line(with, job, run)) return;
  if (trigger.indexed_executing == 0) return;
  const auto mark = active_list{with, job, job_list::executing}.erase(run);
  if (mark) --trigger.indexed_executing;
  if (mark == deferred_mark && trigger.deferred > 0) --trigger.deferred;
}

bool set_deferred(book& with, const std::string& job, const std::string& run, bool is_deferred) {
  const auto entry = active_list{with, job, job_list::executing}.find(run);
  if (is_deferred == (entry && entry->second == deferred_mark)) return false;
  remove_active_run(with, job, run);
  index_as_executing(with, job, run, is_deferred);
  if (!is_deferred) count_for_tenant(with, job, run, with.run(job, run)->tenant);
  return true;
}

void note_released(book& with, const std::string& job, const std::string& run) {
  if (leave_line(with, job, run)) index_as_executing(with, job, run);
}

std::vector<std::string> active_runs(book& with, const std::string& job,
                                     std::uint32_t max_indexed) {
  const auto& trigger = trigger_of(with, job);
  auto runs = trigger.active;
  for (const auto& [list, count] : {std::pair{job_list::waiting, trigger.indexed_waiting},
                                    std::pair{job_list::executing, trigger.indexed_executing}}) {
    if (count == 0) continue;
    const auto keys = with.lists_of(job).after(list, {}, std::min(count, max_indexed));
    std::ranges::transform(keys, std::back_inserter(runs), run_at_cursor);
    with.budget.spend(work_kind::search, 2 * keys.size());
  }
  for (auto& postponed : list_postponed(with, job, max_indexed)) {
    runs.push_back(std::move(postponed.run));
    with.budget.spend(work_kind::search, 2);
  }
  return runs;
}

std::vector<std::string> active_runs_after(book& with, const std::string& job,
                                           const std::string& after, std::size_t limit) {
  auto runs = trigger_of(with, job).active;
  std::erase_if(runs, [&](const std::string& run) { return run <= after; });
  for (const auto list : {job_list::waiting, job_list::executing}) {
    const auto names = with.lists_of(job).after(list, after, limit);
    runs.insert(runs.end(), names.begin(), names.end());
    with.budget.spend(work_kind::search, 2 * names.size());
  }
  std::ranges::sort(runs);
  runs.resize(std::min(runs.size(), limit));
  return runs;
}

std::string run_at_cursor(const std::string& cursor) {
  if (!cursor.starts_with(packed_entry_mark)) return cursor;
  return run_in_entry(std::string_view{cursor}.substr(1));
}

const run_record* readable_run(book& with, const std::string& job, const std::string& run) {
  return with.aside().has_run(with.paths(), job, run) ? nullptr : with.run(job, run);
}

instant turn_time(const book& with, const run_record& run) {
  const auto changed = std::max(run.repaired, run.released);
  return changed == 0 ? run.begun : changed + with.clock_offset();
}

void count_backlog(const trigger_record& trigger, job_load& load) {
  load.in_line = trigger.backlog.in_line;
  load.has_due_postponed = trigger.backlog.due_lanes > 0;
}

job_line line_of_job(book& with, const std::string& job) {
  const auto& trigger = trigger_of(with, job);
  job_line line{newest_definition(with, job).overlap};
  auto& load = line.load;
  load.queued = trigger.queued.size();
  load.max_backfills = trigger.backfill_active;
  load.is_stopping = stopping_until(with, job) > with.elapsed();
  load.catching_up = trigger.catching_up;
  load.deferred = trigger.deferred;
  count_backlog(trigger, load);
  const bool allows_overlap = line.rules.policy == overlap_policy::allow;
  for (const auto& name : trigger.active) {
    const auto* run = readable_run(with, job, name);
    const bool is_backfill = run != nullptr && run->cause == run_cause::backfill;
    ++(is_backfill ? load.backfills : load.active);
    if (is_backfill && (allows_overlap || run->overlaps)) ++load.overlapping;
    if (run != nullptr && run->waiting) {
      if (load.waiting++ == 0) line.first_waiting = name;
    } else if (run == nullptr || !run->overlaps || load.overlapping == line.rules.most_active) {
      // An overlapping run that takes the last place delays the other runs, as if it had the turn.
      ++load.executing;
      line.last_executing = name;
      load.executes_backfill = load.executes_backfill || is_backfill;
    }
  }
  count_indexed_runs(with, job, line);
  return line;
}

std::string executing_run(book& with, const std::string& job, const job_line& line) {
  if (!line.last_executing.empty()) return line.last_executing;
  return run_at_cursor(first_active_key(with, job, job_list::executing));
}

std::string waiting_reason(book& with, const std::string& job, const std::string& run) {
  if (has_hold_mark(with, job, run)) return why_run_is_held(job, run);
  const auto* record = readable_run(with, job, run);
  if (record == nullptr || !record->waiting) return {};
  const auto line = line_of_job(with, job);
  const bool is_paused = with.job(job)->paused || all_are_paused(with);
  if (line.rules.policy == overlap_policy::allow) {
    if (is_paused) return "the job is paused";
    return troupe::formatted("the job has reached its max_active of {}", line.rules.most_active);
  }
  if (line.load.executing > 0)
    return troupe::formatted("run {} is active, and the job's runs must not overlap",
                             executing_run(with, job, line));
  if (waits_after_restore(with, job)) return restore_wait_reason;
  if (line.load.is_stopping) return "a worker is stopping a deleted run, for at most cancel_grace";
  if (is_paused) return "the job is paused";
  return "the job's runs start one at a time, in the order of their requests";
}

}  // namespace scheduler
