#include "decisions/runs/history.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <functional>

#include "decisions/runs/deleting.hpp"
#include "decisions/runs/runs.hpp"

namespace scheduler {

namespace {

/// Outcomes in one folder of a day; where there are more, there is another one beside it.
constexpr std::size_t most_in_folder = 1'000;
/// Runs that one decision looks at.
constexpr std::size_t max_history_scanned = 1'000;
/// Nodes that one decision looks at to find runs, about: one that ends may have many followers.
constexpr std::size_t most_looked_back = 3'000;
/// Tasks of a run that goes as a whole, and of a larger one those that go before.
constexpr std::size_t most_together = 2'000, most_before = 1'500;

/// Runs are retained only while the mount and the tree have room for this much new work.
constexpr std::size_t retention_headroom = std::size_t{1} << 20U;

/// One of the folders of a day: 20261122, 20261122-0001 and so on.
std::string folder_of(const std::string& of_day, unsigned number) {
  std::array<char, 16> more{};
  if (number > 0) std::snprintf(more.data(), more.size(), "-%04u", number);
  return of_day + more.data();
}

/// Where the outcome of a run goes: where it is already, because there was one with the same key,
/// or into the first folder of the day that has room. What that looks at is added to `spent`.
std::string place_for(book& with, const std::string& of_day, const std::string& run,
                      std::size_t& spent) {
  for (unsigned number = 0;; ++number) {
    const auto folder = folder_of(of_day, number);
    const auto facts = with.tree().node(folder);
    spent += 2;
    if (!facts) create_node(with.tree(), folder, {});
    auto place = folder + "/" + run;
    const bool room = !facts || static_cast<std::size_t>(facts->stat.num_children) < most_in_folder;
    if (room || with.tree().node(place)) return place;
  }
}

/// Of a run with so many tasks, in accesses.
std::size_t cost_of_moving(std::size_t tasks) { return 8 + 4 * tasks; }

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
    const auto& name = names.back();
    if (const auto* task = with.task(name)) keep_fence(with, job, *task);
    const auto path = with.paths().task(name);
    must(with.tree().remove(path, troupe::any_version), "remove", path);
    with.forget_task(name);
    names.pop_back();
  }
}

/// Moves one run into the history. Returns about how many accesses that took.
std::size_t move_into_history(book& with, const std::string& job, const std::string& run,
                              instant ended) {
  const auto text = outcome_of(with, job, run);
  const auto path = with.paths().run(job, run);
  std::size_t removed = 0;
  for (const auto& child : with.tree().children(path)) {
    const task_name name{job, run, child};
    const auto* task = child.starts_with('~') ? nullptr : with.task(name);
    if (task != nullptr) keep_fence(with, job, *task);
    must(with.tree().remove(path + "/" + child, troupe::any_version), "remove", path + "/" + child);
    with.forget_task(name);
    ++removed;
  }
  must(with.tree().remove(path, troupe::any_version), "remove", path);
  with.forget_run(job, run);
  const auto of_job = with.paths().history(job);
  if (!with.tree().node(of_job)) {
    // The history of a closed job is closed too.
    troupe::create_op folder{of_job, {}, with.tree().acl_of(with.paths().runs(job))};
    must(with.tree().create(std::move(folder), {}).error, "create", of_job);
  }
  auto spent = cost_of_moving(removed);
  const auto kept = place_for(with, of_job + "/" + day_of(ended), run, spent);
  if (with.tree().node(kept)) {  // the same key, once more
    must(with.tree().set_data(kept, troupe::blob{text}, troupe::any_version), "write", kept);
  } else {
    create_node(with.tree(), kept, troupe::blob{text});
  }
  return spent;
}

/// The end of a run is the last change of its record, until the run is retained.
instant elapsed_end(book& with, const std::string& job, const std::string& run) {
  const auto& record = *with.run(job, run);
  if (record.retained_end != 0) return record.retained_end;
  return with.tree().elapsed_at(with.run_zxids(job, run).written, {record.ended}).ms;
}

/// Returns about how many accesses it took.
std::size_t archive_run(book& with, const std::string& job, const std::string& run) {
  // Searches for a run begin at the day of its fire time.
  const auto ended = elapsed_end(with, job, run) + with.clock_offset();
  return move_into_history(with, job, run, std::max(ended, with.run(job, run)->due));
}

/// Decides which finished runs of a job stay out of the history.
class run_retention {
public:
  run_retention(book& with, const std::string& job, instant before, duration keep_failed)
      : with_(with), job_(job), before_(before), keep_failed_(keep_failed),
        retains_(keep_failed > 0 &&
                 with.tree().has_room(with.paths().folder("runs"), retention_headroom)) {}

  /// Marks the run if it stays beyond `keep_runs`.
  bool keeps(const std::string& run, run_record& record, bool has_surplus,
 const compact_place& place) {
    const auto end = elapsed_end(with_, job_, run);
    const auto* trigger = with_.trigger(job_);
    const bool is_newest = trigger != nullptr && trigger->newest_finished == run;
    const bool has_failed = record.state == run_state::failed;
    const bool is_evicted =
        has_surplus && (has_failed || is_newest ? place.takes_failed : place.takes_recent);
    if (end >= before_) return !is_evicted;
    // `vacate_key` has only one decision.
    if (!retains_ || (!due_of(run) && record.tasks > most_together)) return false;
    const bool is_repairable = has_failed && end + keep_failed_ > with_.elapsed() && !is_evicted;
    if (!is_repairable && !is_newest) return false;
    record.retained_end = end;
    return true;
  }

private:
  book& with_;
  const std::string& job_;
  const instant before_;
  const duration keep_failed_;
  const bool retains_;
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
  const auto tomorrow = day_of(with.now() + one_day);
  const auto folder = with.paths().history(job);
  bool has_kept = false;
  for (const auto& name : with.tree().children(folder)) {
    // The days expire in order, except for those of a clock that was ahead.
    if (has_kept && name < tomorrow) continue;
    const auto path = folder + "/" + name;
    const auto offset = with.tree().clock_offset(with.tree().node(path).value().stat.czxid);
    if (name >= day_of(oldest + offset.count())) {
      has_kept = true;
      continue;
    }
    for (const auto& run : with.tree().children(path)) {
      if (reply.forgotten == most) {
        reply.more = true;
        return;
      }
      must(with.tree().remove(path + "/" + run, troupe::any_version), "remove", path);
      ++reply.forgotten;
    }
    must(with.tree().remove(path, troupe::any_version), "remove", path);
  }
}

/// The definitions of a job that are there, newest first.
std::vector<std::uint32_t> definitions_of(book& with, const std::string& job) {
  std::vector<std::uint32_t> found;
  for (const auto& name : with.tree().children(with.paths().job(job))) {
    std::uint32_t revision = 0;
    std::from_chars(name.data(), name.data() + name.size(), revision);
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

/// The folders of a job's history since the day of an instant. Where these are few, each is asked
/// for, because a history may go back for years.
std::vector<std::string> folders_since(book& with, const std::string& job, instant due) {
  const auto history = with.paths().history(job);
  const auto facts = with.tree().node(history);
  std::vector<std::string> found;
  if (!facts) return found;
  const auto days = std::max<instant>(with.now() - due, 0) / one_day + 2;
  if (facts->stat.num_children <= days) {
    for (const auto& name : with.tree().children(history))
      if (name >= day_of(due)) found.push_back(history + "/" + name);
    with.looked_back += static_cast<std::size_t>(facts->stat.num_children);
    return found;
  }
  for (instant i = 0; i < days; ++i) {
    const auto of_day = history + "/" + day_of(due + i * one_day);
    for (unsigned number = 0; with.tree().node(folder_of(of_day, number)); ++number)
      found.push_back(folder_of(of_day, number));
  }
  with.looked_back += static_cast<std::size_t>(days) + found.size();
  return found;
}

}  // namespace

std::string past_run(book& with, const std::string& job, const std::string& run) {
  const auto due = due_of(run);
  return due ? past_run_since(with, job, run, *due) : std::string{};
}

bool may_look_back(const book& with) { return with.looked_back < most_looked_back; }

std::string past_run_since(book& with, const std::string& job, const std::string& run,
                           instant since) {
  if (!may_look_back(with)) return {};
  // It is in a folder of the day on which it ended.
  auto folders = folders_since(with, job, since);
  if (!due_of(run)) std::ranges::reverse(folders);  // A key can be in several.
  for (const auto& folder : folders) {
    ++with.looked_back;
    if (auto path = folder + "/" + run; with.tree().node(path)) return path;
  }
  return {};
}

const run_record* current_run(book& with, const std::string& job, const std::string& run) {
  const auto* record = with.run(job, run);
  if (record == nullptr || record->retained_end == 0 || due_of(run)) return record;
  return with.bulk(job, run) == nullptr ? nullptr : record;
}

void vacate_key(book& with, const std::string& job, const std::string& run) {
  const auto* record = with.run(job, run);
  if (record == nullptr || current_run(with, job, run) != nullptr) return;
  with.begun_tasks += record->tasks;
  archive_run(with, job, run);
}

compact_reply compact(book& with, const std::string& job, instant before, std::size_t most,
                      const compact_place& from, duration keep_failed) {
  compact_reply reply;
  if (with.aside().has_job(with.paths(), job) && !is_marked_as_deleted(with, job)) return reply;
  const auto* what = with.job(job);
  if (what == nullptr || what->revision == 0) return reply;
  if (what->deleted) {
    reply.more = delete_some(with, job, most / 8);
    return reply;
  }
  auto& place = reply.next;
  place = from;
  if (place.newest == 0) place.newest = what->revision;
  if (!place.to_shorten.empty()) {
    shorten(with, job, place.to_shorten);
    place.to_shorten.clear();
    reply.more = true;
    return reply;
  }
  const auto runs = with.tree().children(with.paths().runs(job));
  auto surplus = runs.size() - std::min(runs.size(), most_runs_kept);
  std::size_t spent = 0, looked_at = 0;
  run_retention retention{with, job, before, keep_failed};
  if (keep_failed == 0) place.takes_recent = place.takes_failed = true;
  for (auto run = std::upper_bound(runs.begin(), runs.end(), from.run); run != runs.end(); ++run) {
    reply.more = ++looked_at > max_history_scanned;
    if (reply.more) break;
    auto* record = with.aside().has_run(with.paths(), job, *run) ? nullptr : with.run(job, *run);
    const bool has_bulk = with.tree().node(with.paths().bulk(job, *run)).has_value();
    if (has_bulk) reply.bulk_runs.push_back(*run);
    if (record != nullptr && record->state != run_state::active && !has_bulk &&
        !retention.keeps(*run, *record, surplus > 0, place)) {
      reply.more = spent > 0 && spent + cost_of_moving(record->tasks) > most;
      if (reply.more) break;
      reply.more = record->tasks > most_together && is_oversized(with, job, *run);
      if (reply.more) {
        // The names of many runs leave no room for the names of the tasks.
        if (runs.size() > max_history_scanned) {
          place.to_shorten = *run;
        } else {
          shorten(with, job, *run);
        }
        break;
      }
      spent += archive_run(with, job, *run);
      ++reply.compacted;
      if (surplus > 0) --surplus;
    } else if (record != nullptr) {
      place.needed.insert(record->revision);
    } else {
      place.knows_all = false;
    }
    place.run = *run;
  }
  if (!reply.more && surplus > 0 && !place.takes_failed) {
    place.takes_failed = place.takes_recent;
    place.takes_recent = reply.more = true;
    place.run.clear();
  }
  reply.more = reply.more || reply.compacted > 0;
  if (!reply.more) forget_days(with, job, most, reply);
  if (!reply.more && reply.forgotten == 0) forget_definitions(with, job, most, reply);
  return reply;
}

}  // namespace scheduler
