#include "client/commands/run_description.hpp"

#include <algorithm>
#include <map>

#include <troupe/base/text.hpp>

#include "core/cron/cron_field.hpp"

namespace troupe::cli {
namespace {

bool has_cut_error(const tasks::task_facts& task) {
  constexpr std::size_t max_described_error_bytes = 200;
  return std::ranges::any_of(task.attempts, [](const tasks::attempt_facts& attempt) {
    return attempt.error.size() >= max_described_error_bytes;
  });
}

void copy_whole_errors(const tasks::task_facts& from, tasks::task_facts& to) {
  for (auto& attempt : to.attempts) {
    const auto same =
        std::ranges::find(from.attempts, attempt.attempt, &tasks::attempt_facts::attempt);
    if (same != from.attempts.end() && same->error.starts_with(attempt.error))
      attempt.error = same->error;
  }
}

tasks::list_tasks tasks_after(const tasks::describe_run& run, const std::string& task) {
  return {.job = run.job, .run = run.run, .after = task, .mount = run.mount};
}

}  // namespace

scheduler::task_state task_state_named(const std::string& name) {
  for (std::size_t i = 0; i < scheduler::task_states; ++i) {
    const auto state = static_cast<scheduler::task_state>(i);
    if (scheduler::equal_ignoring_case(to_string(state), name)) return state;
  }
  return scheduler::task_state::blocked;
}

std::string task_status(const tasks::task_facts& task) {
  using scheduler::task_state;
  const auto state = task_state_named(task.state);
  auto text = std::string{to_string(state)};
  if (state == task_state::ready) return text + ", waiting to be assigned";
  if (task.attempts.empty()) return text;
  const auto& attempt = task.attempts.back();
  if (scheduler::is_held(state))
    return formatted("{} on {}, attempt {}", text, attempt.worker, attempt.attempt);
  if (state != task_state::dead && state != task_state::retry_wait) return text;
  return formatted("{}: {}", text, attempt.error.empty() ? attempt.reason : attempt.error);
}

void add_whole_errors(tasks::describe_run_result& run, const tasks::describe_run& request,
                      task_door& door) try {
  if (!run.summary || run.summary->archived) return;
  std::map<std::string, tasks::task_facts> whole;
  std::string previous;  // Both calls list the tasks by name.
  for (auto& task : run.tasks) {
    if (has_cut_error(task) && !whole.contains(task.task)) {
      for (const auto& listed : door.call(tasks_after(request, previous)).tasks)
        whole[listed.task] = listed;
    }
    if (const auto found = whole.find(task.task); found != whole.end())
      copy_whole_errors(found->second, task);
    previous = task.task;
  }
} catch (const call_refused&) {
  return;  // The start of each error is still useful.
}

bool add_undescribed_tasks(tasks::describe_run_result& run, const tasks::describe_run& request,
                           task_door& door) try {
  if (!run.summary || run.tasks.size() >= run.summary->tasks) return true;
  if (run.summary->archived) return false;
  door.for_each_page(tasks_after(request, run.tasks.empty() ? "" : run.tasks.back().task),
                     [&](const auto& page) { run.tasks.append_range(page.tasks); });
  return true;
} catch (const call_refused&) {
  return false;
}

}  // namespace troupe::cli
