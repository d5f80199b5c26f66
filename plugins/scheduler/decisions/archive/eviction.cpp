#include "decisions/archive/eviction.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "core/runs/watermark.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/archive/backlog_room.hpp"
#include "decisions/archive/outcome.hpp"
#include "decisions/archive/past_size.hpp"
#include "decisions/archive/surplus.hpp"
#include "decisions/archive/victims.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/log_store.hpp"

namespace scheduler {
namespace {

/// A batch evicts this fraction of a job's past, so that one search serves many records.
constexpr std::size_t eviction_batch_divisor = 16;
/// The limits of a batch: its records and segments, the runs in a page, the tasks of one run.
constexpr std::size_t max_evicted_records = 300, eviction_page_runs = 500, max_evicted_tasks = 300;
constexpr std::size_t surplus_page_runs = 200;
/// The estimates are too coarse to rule out a smaller run.
constexpr std::size_t large_run_bytes = 32 << 10;
constexpr duration budget_check_period = 1'000, eviction_idle_time = 2'000;
/// For a job without active or recent runs, so that thousands of them do not use up the decisions.
constexpr duration quiet_idle_time = 60'000;
constexpr duration eviction_cursor_life = 600'000, cut_short_time = 3'600'000;

/// Whether a write of about `bytes` may be refused. The estimates omit indexes and timers.
bool is_room_tight(book& with, const std::string& job, std::size_t bytes) {
  return bytes > 0 && !job_has_room(with, job, 2 * bytes + (4 << 10));
}

std::uint32_t current_failures(const book& with, const eviction_record& marks) {
  return with.elapsed() < marks.failures_at + repair_window ? marks.failures : 0;
}

/// The job's backfill, or else that of the nearest job that it follows.
backfill_range pending_backfill(book& with, const std::string& job) {
  constexpr std::size_t max_searched_jobs = 64;
  std::vector jobs{job};
  for (std::size_t i = 0; i < std::min(jobs.size(), max_searched_jobs); ++i) {
    const auto name = jobs[i];
    const auto* record = with.aside().has_job(with.paths(), name) ? nullptr : with.job(name);
    if (record == nullptr || record->deleted) continue;
    if (const auto& trigger = trigger_of(with, name); trigger.backfill_from != 0)
      return {trigger.backfill_from, trigger.backfill_until};
    const auto& followed = newest_definition(with, name).follows;
    jobs.insert(jobs.end(), followed.begin(), followed.end());
    with.budget.spend(work_kind::eviction, 3 * followed.size());
  }
  return {};
}

/// What a batch may take. `past_at_once` does not wait for recent runs, because a write lacks room.
enum class eviction_reach : std::uint8_t { surplus, past, past_at_once, newest_run };

/// Evicts the first records of one job in this order: the surplus, the history, the finished runs,
/// and then both again for failed runs. A finished run outside the surplus first loses its logs,
/// and then moves to the history. The caller has measured the job.
class eviction_batch {
public:
  eviction_batch(book& with, const std::string& job, std::size_t wanted_bytes, eviction_reach reach)
      : with_(with), job_(job), wanted_bytes_(wanted_bytes), reach_(reach),
        hints_(with.common().retention->of(job)), logs_(with), marks_(evictions_of(with, job)),
        backfill_(pending_backfill(with, job)) {
    if (hints_.surplus_cursors_expire <= with.elapsed()) {
      // Runs that were active may have finished behind the cursors. A search takes well below a
      // millisecond for ten runs, so it ends before the cursors do.
      const auto runs = children_count(with.tree(), with.paths().runs(job));
      hints_.surplus_cursors = {};
      hints_.surplus_cursors_expire =
          with.elapsed() + result_grace + static_cast<duration>(runs / 10);
    }
    const bool by_start = hints_.finished.has_value();
    if (hints_.cursors_expire > with.elapsed() && hints_.cursors_by_start == by_start) return;
    hints_.cursors = {};
    hints_.cursors_by_start = by_start;
    hints_.cursors_expire = with.elapsed() + eviction_cursor_life;
  }

  /// Returns false if the job has nothing left to evict.
  bool run() {
    const bool has_more = search();
    if (freed() > 0) record();
    return has_more;
  }

  [[nodiscard]] bool has_found_recent_runs() const { return recent_bytes_ > 0; }

private:
  bool search() {
    const auto surplus = surplus_of(with_, hints_);
    if (search_surplus(false, surplus.successes)) return true;
    const bool are_successes_recent = has_found_recent_runs();
    if (search_surplus(true, surplus.failures)) return true;
    hints_.is_awaiting_surplus = reach_ == eviction_reach::surplus || awaits_surplus();
    if (hints_.is_awaiting_surplus) return false;
    if (search_history(false)) return true;
    if (are_successes_recent && !takes_newest()) return false;
    if (search_runs(false)) return true;
    if (recent_bytes_ > wanted_bytes_ && !takes_newest()) return false;
    if (search_history(true) || search_runs(true)) return true;
    auto segments = std::min(allowance_, wanted_bytes_ / log_segment_bytes + 1);
    allowance_ -= segments;
    logs_.erase(job_, segments);
    return freed() > 0;
  }

  /// Other records do not go in place of a surplus that can go in a moment. They wait only once,
  /// because a busy job always has such a surplus.
  bool awaits_surplus() {
    if (!has_found_recent_runs()) return false;
    if (std::exchange(hints_.recent_surplus_at, with_.elapsed()) + 2 * result_grace <
        with_.elapsed())
      hints_.awaits_surplus_until = with_.elapsed() + result_grace;
    return reach_ == eviction_reach::past && with_.elapsed() < hints_.awaits_surplus_until;
  }

  /// Whether the run of this entry has begun so recently that neither it nor a later one can go.
  bool is_within_grace(const std::string& entry) {
    const auto node = with_.tree().node(with_.paths().run(job_, run_in_entry(entry)));
    if (!node) return false;
    const auto begun = with_.tree().elapsed_at(node->stat.czxid, {node->stat.ctime_ms});
    return begun.ms + result_grace > with_.elapsed();
  }

  [[nodiscard]] bool takes_newest() const { return reach_ == eviction_reach::newest_run; }
  [[nodiscard]] std::size_t freed() const { return freed_ + logs_.freed_bytes(); }
  [[nodiscard]] bool is_complete() const { return freed() > wanted_bytes_ || allowance_ == 0; }

  void count(std::size_t records, std::size_t bytes) {
    allowance_ -= std::min(allowance_, records);
    freed_ += bytes;
  }

  /// Passes a page without candidates. Returns true if the next decision has to continue.
  bool advance(std::string& cursor, const std::string& last) {
    if (!with_.seen.has_evicted) cursor = last;  // A rollback would bring evicted records back.
    return !with_.budget.allows(work_kind::eviction);
  }

  bool search_history(bool failed) {
    const auto history = with_.paths().history(job_);
    auto& cursor = hints_.cursors.at(failed ? 1 : 0).folder;
    for (auto names = with_.tree().children_after(history, cursor, 2); !names.empty();
         names = with_.tree().children_after(history, names.front(), 2)) {
      evict_from_folder(history + "/" + names.front(), failed);
      if (freed() > 0 || (names.size() > 1 && advance(cursor, names.front()))) return true;
    }
    return false;
  }

  void evict_from_folder(const std::string& folder, bool failed) {
    std::vector<archived_run> entries;
    const auto names = with_.tree().children(folder);
    with_.budget.spend(work_kind::eviction, 5 + 2 * names.size());
    for (const auto& name : names) {
      auto entry = read_archived(with_, folder, name);
      if (entry && (entry->summary.state == run_state::failed) == failed)
        entries.push_back(std::move(*entry));
    }
    std::ranges::stable_sort(entries, {}, [](const auto& entry) { return entry.summary.ended; });
    for (auto entry = entries.begin(); entry != entries.end() && !is_complete(); ++entry)
      evict_entry(*entry);
    if (with_.tree().node(folder).value().stat.num_children == 0)
      must(with_.tree().remove(folder, troupe::any_version), "remove", folder);
  }

  /// An entry that has to stay shrinks to its summary. Any other one raises a watermark.
  void evict_entry(const archived_run& entry) {
    const auto text = entry.node.data.view();
    const auto key_record = without_tasks(text);
    const auto due = due_of(entry.run);
    const bool stays =
        due ? !can_record_eviction(marks_, *due, backfill_) : holds_key(with_, job_, entry);
    if (stays && key_record.size() >= text.size()) return;
    if (logs_.erase(job_ + "." + entry.run, allowance_, entry.node.stat.mzxid)) return;
    if (stays) {
      must(with_.tree().set_data(entry.path, troupe::blob{key_record}, troupe::any_version),
           "write", entry.path);
      return count(1, text.size() - key_record.size());
    }
    remove_archived(with_, job_, entry);
    count(1, stored_bytes(entry.path, text.size()));
    if (due) return record_eviction(marks_, *due, backfill_);
    marks_.keyed_end = std::max(marks_.keyed_end, entry.summary.ended);
  }

  /// Returns the next runs' entries in the job's `run_order`, or their names if it is incomplete.
  std::vector<std::string> page_of_runs(bool failed, const std::string& after, std::size_t limit) {
    if (!hints_.cursors_by_start)
      return with_.tree().children_after(with_.paths().runs(job_), after, limit);
    auto order = with_.order_of(job_);
    if (failed) return order.after(run_list::failed, after, limit);
    return order.after(run_list::started, hints_.settled.skip_until_success(after), limit);
  }

  /// Returns the finished runs of a page with their ends, in the order of those.
  std::vector<std::pair<instant, std::string>> finished_in(const std::vector<std::string>& page,
                                                           bool failed) {
    std::vector<std::pair<instant, std::string>> finished;
    with_.budget.spend(work_kind::eviction, 1 + 2 * page.size());
    for (const auto& entry : page) {
      const auto name = hints_.cursors_by_start ? run_in_entry(entry) : entry;
      if (with_.aside().has_run(with_.paths(), job_, name)) continue;
      if (!takes_newest() && name == trigger_of(with_, job_).newest_finished) continue;
      const auto* record = with_.run(job_, name);
      if (record != nullptr && record->state != run_state::active &&
          (record->state == run_state::failed) == failed)
        finished.emplace_back(elapsed_end(with_, job_, name), name);
    }
    std::ranges::sort(finished);
    finished.erase(std::unique(finished.begin(), finished.end()), finished.end());
    return finished;
  }

  /// Archives up to `surplus` runs. The cursor does not pass a run that can go in a moment.
  bool search_surplus(bool failed, std::size_t surplus) {
    if (surplus == 0) return false;
    auto& cursor = hints_.surplus_cursors.at(failed ? 1 : 0);
    for (auto after = cursor;;) {
      const auto page = page_of_runs(failed, after, surplus_page_runs);
      for (const auto& [end, name] : finished_in(page, failed)) {
        if (surplus == 0 || is_complete()) break;
        const auto before = recent_bytes_ + freed();
        archive_finished_run(name, end);
        if (recent_bytes_ + freed() > before) --surplus;
      }
      if (freed() > 0 || surplus == 0 || page.size() < surplus_page_runs) return freed() > 0;
      after = page.back();
      if (recent_bytes_ == 0 && advance(cursor, after)) return true;
      if (!with_.budget.allows(work_kind::eviction) || is_within_grace(after)) return false;
    }
  }

  bool search_runs(bool failed) {
    auto& cursor = hints_.cursors.at(failed ? 1 : 0).run;
    for (auto after = cursor;;) {
      const auto page = page_of_runs(failed, after, eviction_page_runs);
      for (const auto& [end, name] : finished_in(page, failed)) {
        if (is_complete()) break;
        if (!logs_.erase(job_ + "." + name, allowance_) && !is_complete())
          archive_finished_run(name, end);
      }
      if (freed() > 0 || page.size() < eviction_page_runs) return freed() > 0;
      after = page.back();
      if (advance(cursor, after)) return true;
    }
  }

  void archive_finished_run(const std::string& name, instant end) {
    with_.budget.spend(work_kind::eviction, 4);
    if (end + result_grace > with_.elapsed()) {
      recent_bytes_ += small_record_bytes * (1 + with_.run(job_, name)->tasks);
      return;
    }
    if (with_.bulk(job_, name) != nullptr) return;
    if (!with_.run(job_, name)->timer.empty()) return;  // Its failure is not announced yet.
    const auto path = with_.paths().run(job_, name);
    const auto tasks = with_.tree().children_after(path, {}, max_evicted_tasks);
    count(std::max<std::size_t>(tasks.size(), 1) + 4, estimate_run(with_, path));
    if (tasks.size() < max_evicted_tasks) {
      if (with_.run(job_, name)->state == run_state::failed) count_failure(end);
      return archive_run(with_, job_, name, end + with_.common().keep_runs);
    }
    for (const auto& task : tasks)
      remove_finished_task(with_, {job_, name, task});
  }

  void count_failure(instant end) {
    if (end + repair_window <= with_.elapsed()) return;
    marks_.failures = std::min(current_failures(with_, marks_), UINT32_MAX - 1) + 1;
    marks_.failures_at = with_.elapsed();
  }

  void record() {
    if (!is_retention_cut_short(with_, job_)) {
      with_.seen.notices.push_back(
          {"scheduler_retention_cut_short", job_, "", "",
           "the job's oldest results, history or logs are deleted early, because its quota, the "
           "mount or the tree is nearly full; raise that limit, or lower the job's history_days"});
    }
    marks_.at = with_.elapsed();
    store_evictions(with_, job_, marks_);
    with_.seen.has_evicted = true;
    if (has_surplus(with_, hints_)) measure_surplus(with_, job_);
    with_.budget.spend(work_kind::eviction, 5 * (max_evicted_records - allowance_));
    // Only a search can show that nothing is left.
    with_.common().retention->set_bytes(job_, hints_.bytes - std::min(hints_.bytes, freed()) + 1);
  }

  book& with_;
  const std::string& job_;
  const std::size_t wanted_bytes_;
  const eviction_reach reach_;
  retention_hints::job_hints& hints_;
  log_store logs_;
  eviction_record marks_;
  const backfill_range backfill_;
  std::size_t freed_ = 0, recent_bytes_ = 0, allowance_ = max_evicted_records;
};

}  // namespace

bool can_afford_eviction(const book& with) {
  constexpr std::size_t accesses_per_task = 10;
  return with.budget.allows(work_kind::eviction) &&
         with.budget.spent(work_kind::eviction) + accesses_per_task * with.budget.spent_tasks() <
             work_budget::share(work_kind::eviction);
}

void note_finished_run(book& with, const std::string& job, const std::string& run) {
  const auto& record = *with.run(job, run);
  const bool has_failed = record.state == run_state::failed;
  with.common().retention->add_bytes(job, small_record_bytes * (1 + record.tasks));
  auto& hints = with.common().retention->of(job);
  hints.idle_until = std::min(hints.idle_until, with.elapsed() + eviction_idle_time);
  if (hints.finished) ++(has_failed ? hints.finished->failures : hints.finished->successes);
  hints.settled.note_end(with.order_entry_of(job, run), with.elapsed() + with.common().keep_runs,
                         has_failed);
}

void forget_past(book& with, const std::string& job) {
  with.common().retention->of(job).finished.reset();
  offer_surplus(with, job);
  with.common().retention->forget(job);
}

void measure_past(book& with, const std::string& job) {
  const auto* record = with.aside().has_job(with.paths(), job) ? nullptr : with.job(job);
  if (record == nullptr || record->deleted) return forget_past(with, job);
  with.budget.spend(work_kind::eviction, 100);  // For the samples.
  measure_surplus(with, job);
  note_backlog_reserve(with, job);
  // A quiet job may have something to evict by now, such as expired keys.
  auto& idle_until = with.common().retention->of(job).idle_until;
  if (idle_until > with.elapsed() + eviction_idle_time) idle_until = 0;
  with.common().retention->set_bytes(job, estimate_past(with, job));
}

bool enforce_budget(book& with, const std::string& job, std::size_t bytes) {
  if (is_room_tight(with, job, bytes)) with.common().retention->end_waits(with.elapsed());
  std::set<std::string> measured;
  for (;;) {
    auto victim = victim_for_job(with, job, bytes);
    const bool lacks_room = !victim.empty() && is_room_tight(with, job, bytes);
    const auto reach = victim.empty() ? eviction_reach::surplus
                       : lacks_room   ? eviction_reach::past_at_once
                                      : eviction_reach::past;
    if (victim.empty() && is_surplus_due(with, job)) victim = job;
    if (victim.empty()) return false;
    if (!can_afford_eviction(with)) return true;
    if (measured.insert(victim).second) {
      measure_past(with, victim);
      if (reach != eviction_reach::surplus && victim_for_job(with, job, bytes) != victim) continue;
    }
    auto& hints = with.common().retention->of(victim);
    const auto wanted =
        hints.bytes / eviction_batch_divisor + bytes - room_of_job(with, job, bytes);
    eviction_batch batch{with, victim, wanted, reach};
    if (batch.run()) continue;
    const bool is_quiet = reach != eviction_reach::surplus && !batch.has_found_recent_runs() &&
                          trigger_of(with, victim).active_count() == 0;
    hints.idle_until = with.elapsed() + (is_quiet ? quiet_idle_time : eviction_idle_time);
    for (auto& cursor : hints.cursors)
      cursor.run.clear();  // Active runs may have finished by then.
  }
}

bool evict_for_run(book& with, const std::string& job, std::size_t bytes) {
  if (job_has_room(with, job, bytes)) return enforce_budget(with, job, bytes);
  if (!can_afford_eviction(with)) return true;
  const auto missing = [&] { return bytes - room_of_job(with, job, bytes); };
  measure_past(with, job);
  with.common().retention->of(job).idle_until = 0;
  if (bytes >= large_run_bytes && missing() > candidates_at_limit(with, job, bytes).bytes)
    return false;
  if (enforce_budget(with, job, bytes)) return true;
  while (!job_has_room(with, job, bytes) &&
         eviction_batch{with, job, missing(), eviction_reach::newest_run}.run())
    if (!can_afford_eviction(with)) return true;
  return false;
}

bool is_over_budget(book& with, const std::string& job) {
  return !victim_for_job(with, job, 0).empty() || is_surplus_due(with, job);
}

std::vector<std::string> jobs_over_budget(book& with) {
  auto& hints = *with.common().retention;
  if (with.elapsed() < hints.next_check) return {};
  hints.next_check = with.elapsed() + budget_check_period;
  std::vector<std::string> jobs;
  for (const auto& [job, own] : hints.jobs()) {
    if (!has_surplus(with, own)) continue;
    offer_surplus(with, job);
    // A compaction also measures a new surplus.
    if (!own.gain_per_run || is_surplus_due(with, job)) jobs.push_back(job);
  }
  if (auto victim = victim_in_mount(with, 0); !victim.empty()) {
    jobs.push_back(std::move(victim));
    return jobs;
  }
  for (const auto& [job, own] : hints.jobs())
    if (exceeds_own_budget(with, job, own, 0)) jobs.push_back(job);
  return jobs;
}

bool is_retention_cut_short(book& with, const std::string& job) {
  const auto marks = evictions_of(with, job);
  return (marks.at != 0 && with.elapsed() < marks.at + cut_short_time) ||
         (marks.failures > 0 && with.elapsed() < marks.failures_at + one_day);
}

std::uint32_t evicted_failures(book& with, const std::string& job) {
  return current_failures(with, evictions_of(with, job));
}

}  // namespace scheduler
