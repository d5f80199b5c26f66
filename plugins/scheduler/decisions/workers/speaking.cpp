#include "decisions/workers/speaking.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "core/runs/stalls.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/nodes/unconfirmed_stops.hpp"
#include "decisions/runs/repair.hpp"
#include "decisions/sources/events.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/losses.hpp"
#include "decisions/tasks/stopping.hpp"
#include "decisions/tasks/successors.hpp"
#include "decisions/workers/late_outcomes.hpp"
#include "decisions/workers/worker_access.hpp"

namespace scheduler {

namespace {

/// The task, if the claim is its live one, and in the state in which its worker works on it.
task_record* claimed(book& with, const task_name& name, const claim& by) {
  auto* task = with.task(name);
  if (task == nullptr || !is_live(*task, by)) return nullptr;
  if (task->state == task_state::lost) {
    const bool started = task->attempts.back().started != 0;
    task->heartbeat = with.elapsed();
    move(with, name, *task, started ? task_state::running : task_state::assigned,
         reason::reclaimed);
  }
  return task;
}

/// As `claimed`, and it has begun.
task_record* begun(book& with, const task_name& name, const claim& by) {
  auto* task = claimed(with, name, by);
  if (task == nullptr || task->state != task_state::assigned) return task;
  task->attempts.back().started = task->heartbeat = with.elapsed();
  move(with, name, *task, task_state::running, reason::claimed);
  return task;
}

/// Whether the task remembers this attempt, and has had no report of its start.
bool is_unstarted(book& with, const task_name& name, const claim& by) {
  const auto* task = with.task(name);
  return task != nullptr && std::ranges::any_of(task->attempts, [&](const auto& attempt) {
           return attempt.worker == by.worker && attempt.fence == by.fence && attempt.started == 0;
         });
}

/// The worker has shown that a slot is free again.
void note_recovery(book& with, const claim& by) {
  if (auto* holding = with.holding(by.worker)) end_stall(*holding);
}

/// As `begun`, and the worker says so before it is done: what it has not begun waits there.
task_record* announced(book& with, const task_name& name, const claim& by) {
  const auto* before = with.task(name);
  const bool first = before != nullptr && before->state == task_state::assigned;
  auto* task = begun(with, name, by);
  if (task == nullptr && is_unstarted(with, name, by)) note_recovery(with, by);
  auto* holding = task != nullptr && first ? with.holding(by.worker) : nullptr;
  if (holding == nullptr) return task;
  holding->begins = true;
  if (holding->stalled_at != 0) with.common().touched->workers.emplace(by.worker);
  // During the pause, a stalled worker gets tasks only for the slots that work anyway.
  if (!is_in_stall_pause(*holding, task->attempts.back().assigned)) end_stall(*holding);
  return task;
}

/// Whether this worker has ended this attempt for one of these reasons: then it says so again.
bool ended_by(book& with, const task_name& name, const claim& by,
              std::initializer_list<reason> whys) {
  const auto* task = with.task(name);
  if (task == nullptr) return false;
  return std::any_of(task->attempts.begin(), task->attempts.end(), [&](const auto& one) {
    return one.ended != 0 && one.worker == by.worker && one.number == by.attempt &&
           one.fence == by.fence && std::find(whys.begin(), whys.end(), one.why) != whys.end();
  });
}

hearing answer(const task_record& task) {
  return task.state == task_state::cancelling ? hearing::give_up : hearing::accepted;
}

std::string shortened(std::string_view text, std::size_t most) {
  return std::string{text.substr(0, most)};
}

/// Cap'n Proto's texts end with the first zero.
std::string without_zeros(std::string text) {
  for (auto& c : text)
    if (c == '\0') c = ' ';
  return text;
}

void fail_now(book& with, const task_name& name, task_record& task, reason why,
              std::string_view error_class, std::string_view message) {
  task.attempts.back().error = without_zeros(shortened(message, most_words));
  if (task.state == task_state::cancelling) {
    finish_stop(with, name, task, reason::cancel_acknowledged);
    return;
  }
  move(with, name, task, task_state::failed, why);
  after_failed_attempt(with, name, task, why, error_class);
}

void fail_for_later(book& with, const task_name& name, task_record& task, std::string_view message,
                    duration wait) {
  auto& attempt = task.attempts.back();
  attempt.error = without_zeros(shortened(message, most_words));
  if (attempt.note.empty()) attempt.note = "RetryLater, which uses no attempt";
  move(with, name, task, task_state::failed, reason::attempt_failed);
  defer_task(with, name, task, wait);
}

/// Whether hung handlers leave the worker fewer slots than it has tasks.
bool has_lost_slots(book& with, const std::string& worker) {
  const auto registration = with.tree().node(with.paths().worker(worker));
  const auto* holding = with.holding(worker);
  if (!registration || holding == nullptr) return false;
  const auto record = read_worker(registration->data.view());
  return record && record->hung_slots > 0 && holding->tasks > record->slots;
}

/// The worker has not begun it, so it has not been tried.
void give_back(book& with, const task_name& name, task_record& task) {
  // That worker cannot get the task again at once, so no pause has to prevent a loop.
  if (has_lost_slots(with, task.attempts.back().worker)) return requeue_unstarted(with, name, task);
  ++task.forgiven;
  const auto pause = pause_after_return(task, with.definition(name, task).retry);
  task.until = with.elapsed() + pause;
  move(with, name, task, pause > 0 ? task_state::retry_wait : task_state::ready, reason::withdrawn);
}

/// A task's record can hold an error of this size in any case.
constexpr std::size_t max_result_at_full_quota = most_words;

/// Whether a full quota refuses this outcome. Other outcomes are stored, so that runs can end.
bool needs_quota(std::string_view result, const std::vector<std::string>& items) {
  return result.size() > max_result_at_full_quota || !items.empty();
}

/// Empty if the job's quotas admit the outcome.
std::string quota_problem(book& with, const task_name& name, std::string_view result,
                          const std::vector<std::string>& items) {
  const auto path = with.paths().job(name.job);
  if (!needs_quota(result, items)) return {};
  enforce_budget(with, name.job, result.size());
  if (!with.tree().is_quota_full(path)) return {};
  return troupe::formatted("a quota of {} is full, so a task may return at most {} bytes and no "
                           "items; this result has {} bytes and {} items. Delete runs or raise the "
                           "quota (see `troupe quota`), and rerun the task",
                           path, max_result_at_full_quota, result.size(), items.size());
}

/// Empty if the outcome can be kept.
std::string problem_of(book& with, const task_name& name, const task_record& task,
                       std::string_view result, const std::vector<std::string>& items) {
  if (result.size() > most_result) {
    return troupe::formatted("the result has {} bytes; at most {} are allowed", result.size(),
                             most_result);
  }
  const auto most = most_items_of(with, name, task);
  if (items.size() > most) {
    const auto tasks = with.run(name.job, name.run)->tasks;
    const auto of_run = tasks + items.size() <= most_tasks_of_run
                            ? ""
                            : troupe::formatted(", and the run has {} of at most {} tasks", tasks,
                                                most_tasks_of_run);
    return troupe::formatted("the result has too many items ({}){}; the item limit is {}{}",
                             items.size(), of_run, most,
                             most == 0 ? ", so return none, or check the job's `for_each`" : "");
  }
  std::size_t bytes = 0;
  for (const auto& item : items) {
    if (item.size() > most_item) {
      return troupe::formatted("an item has {} bytes; at most {} are allowed", item.size(),
                               most_item);
    }
    bytes += item.size();
  }
  if (bytes == 0 || bytes <= most_item_bytes_of(with, name))
    return quota_problem(with, name, result, items);
  return troupe::formatted("the items have {} bytes together; at most {} are allowed", bytes,
                           most_item_bytes_of(with, name));
}

/// Handles the end of an attempt that has timed out or was deleted. Its outcome comes too late.
hearing confirm_late_end(book& with, const task_name& name, task_record* task, const claim& by) {
  if (task != nullptr) {
    finish_stop(with, name, *task, reason::cancel_acknowledged);
  } else {
    confirm_stop(with, name, by);
    if (!is_unstarted(with, name, by)) note_recovery(with, by);  // A hung handler has returned.
  }
  handle_events(with);
  return hearing::stale;
}

}  // namespace

hearing begin(book& with, const task_name& name, const claim& by) {
  const auto* task = announced(with, name, by);
  return task == nullptr ? hearing::stale : answer(*task);
}

hearing heartbeat(book& with, const task_name& name, const claim& by, std::string_view progress) {
  auto* task = announced(with, name, by);
  if (task == nullptr) return hearing::stale;
  task->heartbeat = with.elapsed();
  if (!progress.empty()) task->progress = shortened(progress, most_words);
  rearm(with, name, *task);
  return answer(*task);
}

hearing complete(book& with, const task_name& name, const claim& by, std::string_view result,
                 const std::vector<std::string>& items, bool is_committed) {
  if (ended_by(with, name, by, {reason::completed, reason::fan_out_exceeded})) {
    return hearing::known;
  }
  auto* task = begun(with, name, by);
  if (task == nullptr) task = resume_lost_attempt(with, name, by);
  if (task == nullptr || (is_timing_out(*task) && !is_committed))
    return confirm_late_end(with, name, task, by);
  if (task->stale && task->state == task_state::cancelling) return give_up(with, name, by);
  if (with.definition(name, *task).discards_result) result = {};
  with.budget.add_bytes(result.size());
  const auto problem = problem_of(with, name, *task, result, items);
  if (!problem.empty()) {
    fail_now(with, name, *task, reason::fan_out_exceeded, "", problem);
  } else {
    repeat_premature_tasks(with, name);
    task->result = result;
    // also if it was to be cancelled: what follows goes on
    if (!task->stale) make_items(with, name, items);
    move(with, name, *task, task_state::succeeded, reason::completed);
  }
  handle_events(with);
  // Quotas see the records only at the end of the decision, so a batch that may fill one ends here.
  if (problem.empty() && needs_quota(result, items) &&
      !with.tree().has_room(with.paths().job(name.job), with.budget.bytes()))
    with.budget.stop_writing();
  return hearing::accepted;
}

hearing fail(book& with, const task_name& name, const claim& by, std::string_view error_class,
             std::string_view message, bool for_good, duration retry_after) {
  if (ended_by(with, name, by, {reason::attempt_failed, reason::non_retryable})) {
    return hearing::known;
  }
  auto* task = begun(with, name, by);
  if (task == nullptr && error_class != restart_error_class)
    task = resume_lost_attempt(with, name, by);
  if (task == nullptr || is_timing_out(*task)) return confirm_late_end(with, name, task, by);
  if (error_class == restart_error_class && task->state != task_state::cancelling) {
    // The worker has stopped the attempt, so it needs no grace period.
    lose_task(with, name, *task, reason::worker_gone);
    end_lost_attempt(with, name, *task);
  } else if (retry_after >= 0 && task->state != task_state::cancelling) {
    fail_for_later(with, name, *task, message, retry_after);
  } else {
    fail_now(with, name, *task, for_good ? reason::non_retryable : reason::attempt_failed,
             error_class, message);
  }
  handle_events(with);
  return hearing::accepted;
}

hearing give_up(book& with, const task_name& name, const claim& by) {
  if (ended_by(with, name, by, {reason::cancel_acknowledged, reason::withdrawn})) {
    return hearing::known;
  }
  auto* task = claimed(with, name, by);
  if (task == nullptr) return confirm_late_end(with, name, task, by);
  if (task->state == task_state::cancelling) {
    finish_stop(with, name, *task, reason::cancel_acknowledged);
  } else if (task->state == task_state::assigned) {
    give_back(with, name, *task);
  } else {
    fail_now(with, name, *task, reason::attempt_failed, "given-up",
             "the worker aborted the task; look for the cause in the worker's output");
  }
  handle_events(with);
  return hearing::accepted;
}

hearing hear_report(book& with, const task_name& name, const std::string& worker,
                    const report_text& report, bool is_committed) {
  const claim by{worker, report.attempt, report.fence};
  auto* task = report.log.empty() && report.note.empty() ? nullptr : with.task(name);
  attempt_record* attempt = nullptr;
  if (task != nullptr)
    attempt = is_live(*task, by) ? &task->attempts.back() : find_lost_attempt(with, name, by);
  if (attempt != nullptr) {
    if (!report.log.empty()) attempt->log = without_zeros(shortened(report.log, most_words));
    if (!report.note.empty()) attempt->note = without_zeros(shortened(report.note, max_note_bytes));
  }
  switch (report.state) {
  case report_text::what::running:
    return heartbeat(with, name, by, report.body);
  case report_text::what::succeeded:
    return complete(with, name, by, report.body, report.items, is_committed);
  case report_text::what::failed:
    return fail(with, name, by, report.error_class, report.body, !report.retry, report.retry_after);
  case report_text::what::cancelled:
    break;
  }
  return give_up(with, name, by);
}

troupe::result<hearing> take_report(book& with, const std::string& worker,
                                    const std::string& entry) {
  const auto name = task_of(entry);
  if (!name) {
    return troupe::failure{troupe::formatted("\"{}\" is not a task name of the form JOB.RUN.TASK; "
                                             "make the worker \"{}\" use its assignment's name",
                                             entry, worker)};
  }
  if (!is_name(worker)) {
    return troupe::failure{troupe::formatted(
        "\"{}\" is not a valid worker name; use 1 to 64 letters, digits, underscores or hyphens",
        worker)};
  }
  const auto path = with.paths().assignment(worker, *name) + "/report";
  const auto facts = with.tree().node(path);
  if (!facts) return hearing::known;
  must(with.tree().remove(path, troupe::any_version), "remove", path);
  const auto report = read_report(facts->data.view());
  if (!report) return troupe::failure{troupe::formatted("{}: {}", path, report.error().message)};
  // What it has ended counts, but who is gone works on nothing: nobody would take that from it.
  const bool works = report->state == report_text::what::running;
  if (works && !is_there(with, worker)) return hearing::stale;
  return hear_report(with, *name, worker, *report, true);
}

void hear_unread(book& with, const task_name& name) {
  const auto* task = with.task(name);
  if (task == nullptr || !is_held(task->state)) return;
  const auto worker = task->attempts.back().worker;
  const auto heard = take_report(with, worker, entry_of(name));
  if (heard) return;
  with.seen.notices.push_back(
      {"scheduler_report_refused", name.job, name.run, name.task, heard.error().message});
}

}  // namespace scheduler
