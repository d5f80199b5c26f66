#include "decisions/runs/history.hpp"

#include <algorithm>
#include <functional>
#include <limits>

#include <troupe/base/text.hpp>

#include "decisions/archive/eviction.hpp"
#include "decisions/archive/key_index.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/log_store.hpp"
#include "decisions/runs/deleting.hpp"

namespace scheduler {

namespace {

/// Runs that one decision looks at.
constexpr std::size_t max_history_scanned = 1'000;
/// Tasks of a run that goes as a whole, and of a larger one those that go before.
constexpr std::size_t most_together = 2'000, most_before = 1'500;

/// Of a run with so many tasks, in accesses.
std::size_t cost_of_moving(std::size_t tasks) { return 16 + 4 * tasks; }

/// Returns true if the run has too many tasks left to move to the history in one decision.
bool is_oversized(book& with, const std::string& job, const std::string& run) {
  const auto node = with.tree().node(with.paths().run(job, run));
  const std::size_t parameters = 1;
  return node && static_cast<std::size_t>(node->stat.num_children) > most_together + parameters;
}

/// Of a run that is too large to go as a whole, the last tasks go before it: its outcome would have
/// no room for them.
void shorten(book& with, const std::string& job, const std::string& run) {
  const auto* record = with.run(job, run);
  if (record == nullptr || record->state == run_state::active || with.bulk(job, run)) return;
  auto names = tasks_of(with, job, run);
  for (std::size_t i = 0; i < most_before && names.size() > most_together; ++i) {
    remove_finished_task(with, names.back());
    names.pop_back();
  }
}

/// Decides which finished runs of a job stay out of the history.
class run_retention {
public:
  run_retention(book& with, const std::string& job, instant before, duration keep_failed)
      : with_(with), job_(job), before_(before), keep_failed_(keep_failed) {}

  /// Marks the run if it stays beyond `keep_runs`.
  bool keeps(const std::string& run, run_record& record) {
    const auto end = elapsed_end(with_, job_, run);
    if (end >= before_) return true;
    // `vacate_key` has only one decision.
    if (keep_failed_ <= 0 || (!due_of(run) && record.tasks > most_together)) return false;
    const auto* trigger = with_.trigger(job_);
    const bool is_newest = trigger != nullptr && trigger->newest_finished == run;
    const bool is_repairable =
        record.state == run_state::failed && end + keep_failed_ > with_.elapsed();
    if (!is_repairable && !is_newest) return false;
    if (record.retained_end == 0 && record.tasks == 1)
      with_.budget.add_bytes(max_embedded_task_bytes + max_embedded_parameter_bytes);
    record.retained_end = end;
    return true;
  }

  /// The time until which `keeps` leaves a finished run as it is. It has passed for a run that
  /// stays only as the newest one.
  instant unchanged_until(const std::string& run, const run_record& record) {
    const auto end = elapsed_end(with_, job_, run);
    if (end >= before_) return end + (with_.elapsed() - before_);
    return record.state == run_state::failed && record.retained_end != 0 ? end + keep_failed_ : 0;
  }

private:
  book& with_;
  const std::string& job_;
  const instant before_;
  const duration keep_failed_;
};

/// Continues the walk of the phase `by_age`.
class run_walker {
public:
  run_walker(book& with, const std::string& job, instant before, duration keep_failed,
             compact_reply& reply)
      : with_(with), job_(job), before_(before), reply_(reply), place_(reply.next),
        order_(with.order_of(job)), retention_(with, job, before, keep_failed),
        settled_(with.common().retention->of(job).settled),
        runs_(children_count(with.tree(), with.paths().runs(job))) {
    if (place_.walk == run_walk::undecided) place_.walk = choose_walk();
    if (!uses_settled_runs()) settled_ = {};
  }

  /// Visits one page, in about `most` accesses beside the visits. Returns the size of the page.
  std::size_t advance(std::size_t most) {
    if (place_.walk == run_walk::old_by_start)
      place_.run = settled_.skip_until_due(place_.run, with_.elapsed());
    const auto page =
        place_.walk == run_walk::by_name
            ? with_.tree().children_after(with_.paths().runs(job_), place_.run, max_history_scanned)
            : order_.after(run_list::started, place_.run, max_history_scanned);
    const auto start = place_.run;
    auto next = page.begin();
    for (; next != page.end() && visit(*next, most); ++next)
      place_.run = *next;
    if (uses_settled_runs() && place_.run != start) settled_.assign(start, place_.run, visited_);
    if (next != page.end()) return page.size();
    reply_.more = page.size() == max_history_scanned;
    if (!reply_.more) finish();
    return page.size();
  }

private:
  run_walk choose_walk() {
    if (!order_.is_complete()) return run_walk::by_name;
    const bool is_due = with_.common().retention->of(job_).next_full_walk <= with_.elapsed();
    if (runs_ <= full_walk_runs_ || is_due) return run_walk::all_by_start;
    place_.knows_all = false;
    return run_walk::old_by_start;
  }

  [[nodiscard]] bool uses_settled_runs() const {
    return place_.walk != run_walk::by_name && runs_ > full_walk_runs_;
  }

  /// An active run needs no visit until `note_finished_run` reports its end.
  void note_visit(const std::string& run, const run_record* record, bool has_bulk) {
    if (record == nullptr || has_bulk) {
      visited_ = {};
    } else if (record->state != run_state::active) {
      visited_.due = std::min(visited_.due, retention_.unchanged_until(run, *record));
      if (record->state != run_state::failed) visited_.has_successes = true;
    }
  }

  void finish() {
    if (place_.walk == run_walk::all_by_start) {
      with_.common().retention->of(job_).next_full_walk =
          with_.elapsed() + static_cast<duration>(runs_ * 60'000 / full_walk_runs_);
    }
    place_.walk = run_walk::done;
  }

  /// Returns false if this decision stops before the run.
  bool visit(const std::string& entry, std::size_t most) {
    reply_.more = !with_.budget.may_write();
    if (reply_.more) return false;
    const bool is_by_name = place_.walk == run_walk::by_name;
    const auto run = is_by_name ? entry : run_in_entry(entry);
    const bool is_readable = !with_.aside().has_run(with_.paths(), job_, run);
    auto* record = is_readable ? with_.run(job_, run) : nullptr;
    if (!is_by_name && is_readable &&
        (record == nullptr || with_.order_entry_of(job_, run) != entry)) {
      for (const auto list : {run_list::started, run_list::failed})
        order_.erase(list, entry);
      place_.knows_all = false;  // The stale entry may have hidden a missing one.
      visited_ = {};
      return true;
    }
    if (place_.walk == run_walk::old_by_start && record != nullptr && is_young(run, *record)) {
      place_.walk = run_walk::done;
      return false;
    }
    const bool has_bulk = with_.tree().node(with_.paths().bulk(job_, run)).has_value();
    if (has_bulk) reply_.bulk_runs.push_back(run);
    note_visit(run, record, has_bulk);  // A run that this decision marks or moves is due again.
    if (record != nullptr && record->state != run_state::active && !has_bulk &&
        !retention_.keeps(run, *record))
      return archive(run, *record, most);
    if (record != nullptr) place_.needed.insert(record->revision);
    if (record == nullptr) place_.knows_all = false;
    if (is_by_name) order_.adopt(run);
    // The run may have been unreadable when it was adopted.
    if (!is_by_name && record != nullptr && record->state == run_state::failed)
      order_.insert(run_list::failed, entry);
    return true;
  }

  bool is_young(const std::string& run, const run_record& record) {
    const auto created = with_.run_zxids(job_, run).created;
    return with_.tree().elapsed_at(created, {record.begun}).ms >= before_;
  }

  bool archive(const std::string& run, const run_record& record, std::size_t most) {
    const auto cost = cost_of_moving(record.tasks);
    reply_.more = spent_ > 0 && spent_ + with_.budget.spent(work_kind::search) + cost > most;
    if (reply_.more) return false;
    reply_.more = record.tasks > most_together && is_oversized(with_, job_, run);
    if (reply_.more) {
      shorten(with_, job_, run);
      return false;
    }
    spent_ += cost;
    archive_run(with_, job_, run);
    ++reply_.compacted;
    return true;
  }

  book& with_;
  const std::string& job_;
  const instant before_;
  compact_reply& reply_;
  compact_place& place_;
  run_order order_;
  run_retention retention_;
  settled_runs& settled_;
  settled_runs::range visited_{std::numeric_limits<instant>::max(), false};
  const std::size_t runs_;
  /// Full walks visit so many runs a minute, however large the job is.
  const std::size_t full_walk_runs_ = with_.common().counts.walked;
  std::size_t spent_ = 0;
};

/// Unlike `book::job`, this does not refuse a corrupt record.
bool is_marked_as_deleted(book& with, const std::string& job) {
  const auto node = with.tree().node(with.paths().job(job));
  job_record record;
  return node && decode(node->data.view(), record) && record.deleted;
}

void forget_days(book& with, const std::string& job, std::size_t most, compact_reply& reply) {
  const auto* record = with.job(job);
  const auto kept = with.definition(job, record->revision).job.days_kept;
  const auto oldest = with.elapsed() - static_cast<duration>(kept) * one_day;
  const auto today = day_of(with.now());
  const auto folder = with.paths().history(job);
  log_store logs{with};
  auto allowance = most / 5 + 1;  // Of entries and segments.
  for (std::string after;;) {
    const auto names = with.tree().children_after(folder, after, 1);
    if (names.empty()) return;
    const auto& name = names.front();
    after = name;
    const auto path = folder + "/" + name;
    const auto offset = with.tree().clock_offset(with.tree().node(path).value().stat.czxid);
    if (name >= day_of(oldest + offset.count())) {
      // The days expire in order, except for those of a clock that was ahead.
      after = std::max(name, today + "~");
      continue;
    }
    for (const auto& run : with.tree().children(path)) {
      const auto entry = read_archived(with, path, run).value();
      if (entry.summary.key_until > with.elapsed()) return;
      reply.more = allowance == 0 || logs.erase(job + "." + run, allowance, entry.node.stat.mzxid);
      if (reply.more) return;
      remove_archived(with, job, entry);
      if (allowance > 0) --allowance;
      ++reply.forgotten;
    }
    must(with.tree().remove(path, troupe::any_version), "remove", path);
  }
}

/// The definitions of a job that are there, newest first.
std::vector<std::uint32_t> definitions_of(book& with, const std::string& job) {
  std::vector<std::uint32_t> found;
  for (const auto& name : with.tree().children(with.paths().job(job))) {
    const auto revision = troupe::parse_number<std::uint32_t>(name).value_or(0);
    if (std::to_string(revision) == name) found.push_back(revision);
  }
  std::sort(found.begin(), found.end(), std::greater<>{});
  return found;
}

/// How many of them, newest first, the history may name. Each was replaced when the one before it
/// was made, and runs that had it were over soon afterwards.
std::size_t kept_for_history(book& with, const std::string& job,
                             const std::vector<std::uint32_t>& revisions) {
  const auto days = with.definition(job, with.job(job)->revision).job.days_kept;
  const auto oldest = with.elapsed() - (static_cast<duration>(days) + 1) * one_day;
  const auto most = std::min(revisions.size(), most_definitions_kept + 1);
  std::size_t kept = 1;
  for (; kept < most; ++kept) {
    const auto next = with.tree().node(with.paths().definition(job, revisions[kept - 1]));
    if (!next || with.tree().elapsed_at(next->stat.czxid, {next->stat.ctime_ms}).ms < oldest) break;
  }
  return kept;
}

/// Runs begin with the newest definition only, so one that was replaced before all runs were looked
/// at, and that none of them has, is never needed again.
void forget_definitions(book& with, const std::string& job, std::size_t most,
                        compact_reply& reply) {
  if (!reply.next.knows_all) return;
  const auto revisions = definitions_of(with, job);
  if (revisions.size() < 2) return;
  for (auto i = kept_for_history(with, job, revisions); i < revisions.size(); ++i) {
    if (revisions[i] >= reply.next.newest || reply.next.needed.contains(revisions[i])) continue;
    reply.more = reply.forgotten == most;
    if (reply.more) return;
    const auto path = with.paths().definition(job, revisions[i]);
    must(with.tree().remove(path, troupe::any_version), "remove", path);
    ++reply.forgotten;
  }
}

/// Checks some of the job's logs, and deletes those without a run. Releases before 0.5.0 left such
/// logs behind, and so does the deletion of a large run from the history. Returns true if there may
/// be more of them.
bool erase_orphaned_logs(book& with, const std::string& job) {
  constexpr std::size_t max_runs = 32, max_search = 500, max_segments = 300;
  log_store logs{with};
  auto& checked = with.common().retention->of(job).checked_logs;
  auto allowance = max_segments;
  for (std::size_t i = 0; i < max_runs && with.budget.spent(work_kind::search) < max_search; ++i) {
    const auto run = logs.next_run(job, checked);
    if (!run.empty() && !with.tree().node(with.paths().run(job, run)) &&
        !find_archived(with, job, run) && logs.erase(job + "." + run, allowance))
      return true;
    checked = run;
    if (run.empty()) return false;
  }
  return allowance < max_segments;
}

/// The phases after `by_age`. Returns true if there is more to do.
bool compact_by_size(book& with, const std::string& job, compact_phase& phase) {
  if (phase == compact_phase::evict) return enforce_budget(with, job);
  if (erase_orphaned_logs(with, job)) return true;
  measure_past(with, job);
  phase = compact_phase::evict;
  return is_over_budget(with, job);
}

}  // namespace

compact_reply compact(book& with, const std::string& job, instant before, std::size_t most,
                      const compact_place& from, duration keep_failed) {
  compact_reply reply;
  if (with.aside().has_job(with.paths(), job) && !is_marked_as_deleted(with, job)) return reply;
  const auto* what = with.job(job);
  if (what == nullptr || what->revision == 0) return reply;
  if (what->deleted) {
    forget_past(with, job);
    reply.more = delete_some(with, job, most / 8);
    return reply;
  }
  auto& place = reply.next;
  place = from;
  if (place.phase != compact_phase::by_age) {
    reply.more = compact_by_size(with, job, place.phase);
    return reply;
  }
  if (place.newest == 0) place.newest = what->revision;
  std::size_t visited = 0;
  if (place.walk != run_walk::done)
    visited = run_walker{with, job, before, keep_failed, reply}.advance(most);
  reply.more = reply.more || reply.compacted > 0;
  if (!reply.more) reply.more = key_index{with, job}.catch_up();
  if (!reply.more) forget_days(with, job, most, reply);
  if (!reply.more && reply.forgotten == 0) forget_definitions(with, job, most, reply);
  if (reply.more) return reply;
  place.phase = compact_phase::measure;
  const bool is_spent = visited + 5 * reply.forgotten > max_history_scanned;
  reply.more = is_spent || compact_by_size(with, job, place.phase);
  return reply;
}

}  // namespace scheduler
