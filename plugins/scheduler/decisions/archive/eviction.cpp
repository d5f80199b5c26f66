#include "decisions/archive/eviction.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "core/runs/watermark.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/archive/outcome.hpp"
#include "decisions/archive/surplus.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/log_store.hpp"

namespace scheduler {
namespace {

constexpr std::size_t past_per_free_byte = 4;
/// A batch evicts this fraction of a job's past, so that one search serves many records.
constexpr std::size_t eviction_batch_divisor = 16;
/// The limits of a batch: its records and segments, the runs in a page, the tasks of one run.
constexpr std::size_t max_evicted_records = 300, eviction_page_runs = 500, max_evicted_tasks = 300;
constexpr std::size_t surplus_page_runs = 200;
constexpr std::size_t max_measured_folders = 256, max_sorted_runs = 5'000;
/// The estimates are too coarse to rule out a smaller run.
constexpr std::size_t large_run_bytes = 32 << 10;
constexpr duration budget_check_period = 1'000, eviction_idle_time = 2'000;
constexpr duration eviction_cursor_life = 600'000, cut_short_time = 3'600'000;

bool can_evict(book& with) { return with.tree().has_level(troupe::feature_level::v0_5); }

bool mount_has_room(book& with, std::size_t bytes) {
  return with.tree().has_room(with.paths().folder("runs"), bytes);
}

/// Some quotas count paths. With paths of one length, jobs that share a limit have the same room.
bool job_has_room(book& with, const std::string& job, std::size_t bytes) {
  auto path = with.paths().job(job) + "/_";
  path.append(64 - std::min<std::size_t>(job.size(), 64), '_');
  return with.tree().has_room(path, bytes);
}

/// Returns the smallest number of bytes that does not fit, or `limit` if that is less.
std::size_t room_of_job(book& with, const std::string& job, std::size_t limit) {
  std::size_t low = 0;
  while (low < limit) {
    const auto middle = low + (limit - low) / 2;
    if (job_has_room(with, job, middle)) {
      low = middle + 1;
    } else {
      limit = middle;
    }
  }
  return low;
}

/// Estimates the size of a znode's children from the median of a sample.
std::size_t estimate_children(book& with, const std::string& parent) {
  std::vector<std::size_t> sizes;
  for (const auto& name : with.tree().sample_children(parent)) {
    const auto path = parent + "/" + name;
    sizes.push_back(stored_bytes(path, with.tree().node(path).value().data.size()));
  }
  std::ranges::sort(sizes);
  return sizes.empty() ? 0 : sizes[sizes.size() / 2] * children_count(with.tree(), parent);
}

bool can_give_way(book& with, const retention_hints::job_hints& hints) {
  return hints.bytes > 0 && hints.idle_until <= with.elapsed();
}

struct eviction_candidates {
  std::string largest = {};  ///< Of the jobs with a surplus, if there are any.
  std::size_t bytes = 0;     ///< Of all together.
};

eviction_candidates candidates_where(book& with, auto is_included) {
  eviction_candidates found;
  std::pair<bool, std::size_t> max_rank;
  for (const auto& [job, hints] : with.common().retention->jobs()) {
    if (!can_give_way(with, hints) || !is_included(job)) continue;
    found.bytes += hints.bytes;
    const std::pair rank{has_surplus(with, hints), hints.bytes};
    if (rank > max_rank) found.largest = job;
    max_rank = std::max(max_rank, rank);
  }
  return found;
}

/// The jobs that count against the limit which refuses `bytes` of `job`.
eviction_candidates candidates_at_limit(book& with, const std::string& job, std::size_t bytes) {
  const auto room = room_of_job(with, job, bytes);
  const bool is_mount_full = !mount_has_room(with, room);
  return candidates_where(with, [&](const std::string& other) {
    return is_mount_full ||
           (!job_has_room(with, other, room) && (room == 0 || job_has_room(with, other, room - 1)));
  });
}

/// These two return the job that has to give way, or an empty name.
std::string victim_in_mount(book& with, std::size_t bytes) {
  if (mount_has_room(with, bytes + with.common().retention->total_bytes() / past_per_free_byte))
    return {};
  const auto all = candidates_where(with, [](const std::string&) { return true; });
  return mount_has_room(with, bytes + all.bytes / past_per_free_byte) ? "" : all.largest;
}

std::string victim_for_job(book& with, const std::string& job, std::size_t bytes) {
  if (!job_has_room(with, job, bytes)) return candidates_at_limit(with, job, bytes).largest;
  if (auto victim = victim_in_mount(with, bytes); !victim.empty()) return victim;
  const auto& own = with.common().retention->of(job);
  const bool is_over =
      can_give_way(with, own) && !job_has_room(with, job, bytes + own.bytes / past_per_free_byte);
  return is_over ? job : "";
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

/// What a batch may take.
enum class eviction_reach : std::uint8_t { surplus, past, newest_run };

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
    const auto surplus = surplus_of(with_, hints_);
    if (search_surplus(false, surplus.successes) || search_surplus(true, surplus.failures)) {
      if (freed() > 0) record();
      return true;
    }
    // Other records do not go in place of runs that can go in a moment.
    if (reach_ == eviction_reach::surplus || (recent_bytes_ > 0 && !takes_newest())) return false;
    if (!search_history(false) && !search_runs(false)) {
      if (recent_bytes_ > wanted_bytes_ && !takes_newest()) return false;
      if (!search_history(true) && !search_runs(true)) {
        auto segments = std::min(allowance_, wanted_bytes_ / log_segment_bytes + 1);
        allowance_ -= segments;
        logs_.erase(job_, segments);
        if (freed() == 0) return false;
      }
    }
    if (freed() > 0) record();
    return true;
  }

private:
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

  /// An entry that has to stay shrinks to its first line. Any other one raises a watermark.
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
    return with_.order_of(job_).after(failed ? run_list::failed : run_list::started, after, limit);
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
      if (!with_.budget.allows(work_kind::eviction)) return false;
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
    count(tasks.size() + 4, small_record_bytes + estimate_children(with_, path));
    if (tasks.size() < max_evicted_tasks)
      return archive_run(with_, job_, name, end + with_.common().keep_runs);
    for (const auto& task : tasks)
      remove_finished_task(with_, {job_, name, task});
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

std::size_t estimate_history(book& with, const std::string& job) {
  const auto history = with.paths().history(job);
  std::size_t entries = 0, entry_bytes = 0;
  for (const auto& name : with.tree().children_after(history, {}, max_measured_folders)) {
    const auto count = children_count(with.tree(), history + "/" + name);
    // Samples a folder that has more entries than all before it.
    if (count > entries) entry_bytes = estimate_children(with, history + "/" + name) / count;
    entries += count;
    with.budget.spend(work_kind::eviction, 2);
  }
  const auto folders = children_count(with.tree(), history);
  if (folders > max_measured_folders) entries = entries * folders / max_measured_folders;
  const auto keys = children_count(with.tree(), with.paths().trigger(job) + "/keys");
  return entries * entry_bytes + keys * index_entry_bytes;
}

std::size_t estimate_finished_runs(book& with, const std::string& job) {
  const auto parent = with.paths().runs(job);
  const auto count = children_count(with.tree(), parent);
  const auto active = trigger_of(with, job).active_count();
  if (count <= active) return 0;
  // The first names are more often those of finished runs, but the tree has to sort all for them.
  const auto names = count <= max_sorted_runs ? with.tree().children_after(parent, {}, 3)
                                              : with.tree().sample_children(parent);
  std::vector<std::size_t> sizes;
  for (const auto& name : names)
    sizes.push_back(estimate_children(with, parent + "/" + name));
  std::ranges::sort(sizes);
  // The lower quartile, because an estimate that is too high would evict too early.
  auto run_bytes = sizes.at(sizes.size() / 4);
  if (with.common().retention->of(job).finished) run_bytes += index_entry_bytes;
  return (count - active) * (small_record_bytes + run_bytes);
}

}  // namespace

bool can_afford_eviction(const book& with) {
  constexpr std::size_t accesses_per_task = 10;
  return with.budget.allows(work_kind::eviction) &&
         with.budget.spent(work_kind::eviction) + accesses_per_task * with.budget.spent_tasks() <
             work_budget::share(work_kind::eviction);
}

void note_finished_run(book& with, const std::string& job, const run_record& run) {
  with.common().retention->add_bytes(job, small_record_bytes * (1 + run.tasks));
  if (auto& finished = with.common().retention->of(job).finished)
    ++(run.state == run_state::failed ? finished->failures : finished->successes);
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
  std::size_t accesses = 0;
  const auto logs = log_store{with}.estimate_bytes(job, accesses);
  with.budget.spend(work_kind::eviction, accesses);
  with.common().retention->set_bytes(job, logs + estimate_history(with, job) +
                                              estimate_finished_runs(with, job));
}

bool enforce_budget(book& with, const std::string& job, std::size_t bytes) {
  std::set<std::string> measured;
  for (;;) {
    auto victim = victim_for_job(with, job, bytes);
    const auto reach = victim.empty() ? eviction_reach::surplus : eviction_reach::past;
    if (victim.empty() && is_surplus_due(with, job)) victim = job;
    if (victim.empty() || !can_evict(with)) return false;
    if (!can_afford_eviction(with)) return true;
    if (measured.insert(victim).second) {
      measure_past(with, victim);
      if (reach == eviction_reach::past && victim_for_job(with, job, bytes) != victim) continue;
    }
    auto& hints = with.common().retention->of(victim);
    const auto wanted =
        hints.bytes / eviction_batch_divisor + bytes - room_of_job(with, job, bytes);
    if (eviction_batch{with, victim, wanted, reach}.run()) continue;
    hints.idle_until = with.elapsed() + eviction_idle_time;
    for (auto& cursor : hints.cursors)
      cursor.run.clear();  // Active runs may have finished by then.
  }
}

bool evict_for_run(book& with, const std::string& job, std::size_t bytes) {
  if (job_has_room(with, job, bytes)) return enforce_budget(with, job, bytes);
  if (!can_evict(with)) return false;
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
  return (!victim_for_job(with, job, 0).empty() || is_surplus_due(with, job)) && can_evict(with);
}

std::vector<std::string> jobs_over_budget(book& with) {
  auto& hints = *with.common().retention;
  if (with.elapsed() < hints.next_check || !can_evict(with)) return {};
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
    if (can_give_way(with, own) && !job_has_room(with, job, own.bytes / past_per_free_byte))
      jobs.push_back(job);
  return jobs;
}

bool is_retention_cut_short(book& with, const std::string& job) {
  const auto evicted = evictions_of(with, job).at;
  return evicted != 0 && with.elapsed() < evicted + cut_short_time;
}

}  // namespace scheduler
