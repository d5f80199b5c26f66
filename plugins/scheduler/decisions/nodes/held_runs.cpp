#include "decisions/nodes/held_runs.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "decisions/nodes/backlog_orders.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

using backlog_keys::held_due_base;

void set_due_time(book& with, const std::string& job, const postponed_run& run, instant until) {
  move_postponed(with, job, run, until);
  try {
    auto* record = with.run(job, run.run);
    if (record != nullptr && record->postponed == run.place) record->postponed.until = until;
  } catch (const troupe::decision_refused&) {
    return;  // The leader's loop quarantines a corrupt run, and reports it.
  }
}

std::string hold_marks_path(const book& with, const std::string& job) {
  return with.paths().trigger(job) + "/held";
}

/// Saves a lookup for each task on a mount that was never restored.
bool may_have_hold_marks(book& with) { return with.mount_trigger().lost_until != 0; }

}  // namespace

bool is_held_by_restore(const postponement& place) { return place.until >= held_due_base; }

instant held_date(const postponement& place) {
  TROUPE_CHECK(is_held_by_restore(place), "only a held run has such a date");
  return place.until - held_due_base;
}

std::optional<instant> date_if_unmoved(book& with, const std::string& job, const backlog_run& run) {
  const auto& backlog = trigger_of(with, job).backlog;
  const auto& hold = backlog.hold;
  if (!backlog.is_being_held() || run.sequence > hold.sequence || run.state == backlog_state::held)
    return std::nullopt;
  // The restore of an old backup is a clock step, which must not move the dates of its runs.
  const auto date = run.is_date ? run.time : run.time + hold.clock_offset;
  if (run.state == backlog_state::scheduled) return date;
  return std::min(date, with.mount_trigger().lost_until);
}

void release_unstarted(book& with, const std::string& job, backlog_run run) {
  if (const auto date = date_of(with, run); date > with.now())
    move_in_backlog(with, job, std::move(run), backlog_state::scheduled, date);
  else
    move_in_backlog(with, job, std::move(run), backlog_state::in_line, date - with.clock_offset());
}

void hold_postponed(book& with, const std::string& job, const postponed_run& run, instant date) {
  set_due_time(with, job, run, held_due_base + date);
}

void release_postponed(book& with, const std::string& job, const postponed_run& run) {
  const auto date = held_date(run.place);
  const auto due = date - with.clock_offset();
  // A clock step backwards must not delay a run that was due already.
  const bool was_due = date <= with.mount_trigger().lost_until;
  set_due_time(with, job, run, was_due ? std::min(due, with.elapsed()) : due);
}

std::optional<postponed_run> first_held_postponed(book& with, const std::string& job,
                                                  instant from) {
  if (trigger_of(with, job).backlog.postponed == 0) return std::nullopt;
  auto index = index_of_backlog(with, job);
  const auto start = held_due_base + std::clamp<instant>(from, 0, held_due_base);
  const auto found = index.scan_from(backlog_keys::held_postponed{{start, 0}}, 1);
  if (found.empty()) return std::nullopt;
  const auto& [key, lane] = found.front();
  const auto run = index.find(backlog_keys::postponed{lane, key.due});
  if (!run) refuse_unreadable(index.path());
  return postponed_run{*run, lane.tenant, {key.due.time, key.due.sequence, lane.rank.value}};
}

std::uint32_t count_held_postponed(book& with, const std::string& job) {
  if (trigger_of(with, job).backlog.postponed == 0) return 0;
  const auto count = index_of_backlog(with, job).find(backlog_keys::held_postponed_count{});
  return static_cast<std::uint32_t>(count.value_or(0));
}

std::optional<instant> first_held_date(book& with, const std::string& job, instant from) {
  std::optional<instant> date;
  if (const auto run = first_held_postponed(with, job, from)) date = held_date(run->place);
  if (const auto run = first_held_run(with, job, from))
    date = std::min(run->time, date.value_or(run->time));
  return date;
}

void begin_hold(book& with, const std::string& job) {
  if (!has_hold(with, job)) create_node(with.tree(), hold_marks_path(with, job), {});
}

void end_hold(book& with, const std::string& job) {
  const auto path = hold_marks_path(with, job);
  if (has_hold(with, job)) must(with.tree().remove(path, troupe::any_version), "remove", path);
}

bool has_hold(book& with, const std::string& job) {
  return with.tree().node(hold_marks_path(with, job)).has_value();
}

void add_hold_mark(book& with, const std::string& job, const std::string& run) {
  const auto path = hold_marks_path(with, job) + "/" + run;
  if (!with.tree().node(path)) create_node(with.tree(), path, {});
}

bool remove_hold_mark(book& with, const std::string& job, const std::string& run) {
  if (!has_hold_mark(with, job, run)) return false;
  const auto path = hold_marks_path(with, job) + "/" + run;
  must(with.tree().remove(path, troupe::any_version), "remove", path);
  return true;
}

bool has_hold_mark(book& with, const std::string& job, const std::string& run) {
  return may_have_hold_marks(with) &&
         with.tree().node(hold_marks_path(with, job) + "/" + run).has_value();
}

std::vector<std::string> first_marked_runs(book& with, const std::string& job, std::size_t limit) {
  return with.tree().children_after(hold_marks_path(with, job), {}, limit);
}

std::uint32_t count_held_runs(book& with, const std::string& job) {
  const auto& backlog = trigger_of(with, job).backlog;
  auto runs = backlog.held + count_held_postponed(with, job);
  if (backlog.is_being_held()) runs = std::min(runs + backlog.hold.runs, backlog.total());
  if (!may_have_hold_marks(with)) return runs;
  if (const auto marks = with.tree().node(hold_marks_path(with, job)))
    runs += static_cast<std::uint32_t>(marks->stat.num_children);
  return runs;
}

std::vector<std::string> list_held_runs(book& with, const std::string& job, std::size_t limit) {
  std::vector<std::string> runs;
  if (has_hold(with, job)) runs = first_marked_runs(with, job, limit);
  if (runs.size() < limit && trigger_of(with, job).backlog.held > 0) {
    auto index = index_of_backlog(with, job);
    for (const auto& entry : index.scan_from(backlog_keys::held{{0, 0}}, limit - runs.size()))
      runs.push_back(entry.value);
  }
  if (runs.size() < limit && count_held_postponed(with, job) > 0) {
    auto index = index_of_backlog(with, job);
    const backlog_keys::held_postponed first{{held_due_base, 0}};
    for (const auto& [key, lane] : index.scan_from(first, limit - runs.size()))
      if (const auto run = index.find(backlog_keys::postponed{lane, key.due})) runs.push_back(*run);
  }
  return runs;
}

std::string why_run_is_held(const std::string& job, const std::string& run) {
  return troupe::formatted(
      "it is held, because of possible execution in the lost interval of a restore; `troupe tasks "
      "release {} {}` lets it run, and `troupe tasks dismiss {} {}` cancels it",
      job, run, job, run);
}

}  // namespace scheduler
