#include "decisions/runs/failure_event.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/sdk/txn.hpp>

#include "decisions/nodes/log_store.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {
namespace {

using failure_json = nlohmann::ordered_json;

/// JSON writes a byte as at most six, so an event stays below the 64 KiB of a run's parameters.
constexpr std::size_t max_announced_tasks = 5, max_announced_log_bytes = 1000,
                      max_announced_error_bytes = 500, max_chat_error_bytes = 200;
constexpr std::size_t event_bytes_per_access = 256;
constexpr const char* failure_event_kind = "run_failed";

/// Returns the first tasks that have failed themselves, and not only through their items.
std::vector<task_name> first_dead_tasks(book& with, const std::string& job, const std::string& run,
                                        const run_record& record) {
  std::vector<task_name> dead;
  const auto wanted = std::min<std::size_t>(record.failed, max_announced_tasks);
  const auto goes_on = [&] {
    return dead.size() < wanted && with.budget.allows_from_reserve(work_kind::announcement);
  };
  const auto visit = [&](const task_name& name) -> std::uint32_t {
    with.budget.spend(work_kind::announcement);
    const auto* const task = with.task(name);
    if (task == nullptr) return 0;
    if (task->state == task_state::dead && task->why != reason::upstream_rule) dead.push_back(name);
    return task->state == task_state::dead ? task->items : 0;
  };
  for (const auto& definition : with.definition(job, record.revision).job.tasks) {
    if (!goes_on()) break;
    const task_name name{job, run, definition.name};
    const auto items = visit(name);
    for (std::uint32_t item = 0; item < items && goes_on(); ++item)
      visit(item_name(name, item));
  }
  return dead;
}

std::string announced_log(book& with, const task_name& name, std::uint64_t fence) {
  const log_store logs{with};
  log_page page;
  // A gap ends a page, and the last page has the end of the log.
  while (!page.complete && with.budget.allows_from_reserve(work_kind::announcement)) {
    page = logs.read(log_name(name, fence), page.next_offset());
    with.budget.spend(work_kind::announcement, 4 + 2 * (max_log_tail_bytes / log_segment_bytes));
  }
  if (!page.complete) return {};
  return page.text.substr(page.text.size() - std::min(page.text.size(), max_announced_log_bytes));
}

/// Returns the length of "exit code N: ", which precedes the end of a command's stderr, or else 0.
std::size_t exit_code_bytes(std::string_view error) {
  const auto colon = error.substr(0, 16).find(": ");
  return error.starts_with("exit code ") && colon != error.npos ? colon + 2 : 0;
}

/// A command's error keeps its end, and any other error its start.
std::string announced_error(const std::string& error) {
  const auto lead = exit_code_bytes(error);
  if (lead == 0 || error.size() <= max_announced_error_bytes)
    return error.substr(0, max_announced_error_bytes);
  const auto start = error.substr(0, lead) + "...";
  return start + error.substr(error.size() - (max_announced_error_bytes - start.size()));
}

/// Of a command's stderr, returns the last line that is not indented, as stack frames are.
std::string cause_of_death(const task_record& task, const std::string& error) {
  if (task.why == reason::schedule_to_start_timeout)
    return "no worker started it within its start_timeout; add workers or slots";
  const auto lead = exit_code_bytes(error);
  const auto lines = troupe::split(std::string_view{error}.substr(lead), "\r\n");
  auto cause = lines.front();
  for (const auto line : lines)
    if (lead > 0 && line.find_first_not_of(" \t") == 0) cause = line;
  if (cause.empty() && lead == 0) cause = to_string(task.why);
  return error.substr(0, lead).append(troupe::utf8_prefix(cause, max_chat_error_bytes));
}

failure_json announced_task(book& with, const task_name& name, const troupe::identities& reader) {
  const auto& task = *with.task(name);
  failure_json shown{{"task", name.task},
                     {"reason", std::string{to_string(task.why)}},
                     {"attempts", task.attempt},
                     {"worker", ""},
                     {"error", ""},
                     {"log", ""}};
  if (task.attempts.empty() ||
      !with.tree().allows_object({}, with.task_znode(name), troupe::permission_read, reader))
    return shown;
  const auto& last = task.attempts.back();
  shown["worker"] = last.worker;
  shown["error"] = announced_error(last.error);
  shown["log"] = announced_log(with, name, last.fence);
  return shown;
}

std::string chat_line(book& with, const std::string& job, const std::string& run,
                      const failure_json& tasks) {
  auto line = troupe::formatted("Job {} failed in run {}", job, run);
  if (tasks.empty()) return line;
  const auto name = tasks.front().at("task").get<std::string>();
  const auto& task = *with.task({job, run, name});
  // The event has no error if its owner may not read the task.
  const bool has_error = !tasks.front().at("error").get<std::string>().empty();
  line += troupe::formatted(": task {}: {}", name,
                            cause_of_death(task, has_error ? task.attempts.back().error : ""));
  return tasks.size() > 1 ? line + " (and other tasks)" : line;
}

}  // namespace

failure_event describe_failure(book& with, const std::string& job, const std::string& run,
                               const troupe::identities& reader) {
  const auto& record = *with.run(job, run);
  auto tasks = failure_json::array();
  for (const auto& name : first_dead_tasks(with, job, run, record))
    tasks.push_back(announced_task(with, name, reader));
  auto id = troupe::sdk::sortable_name(with.tree().next_zxid().value, 19) + "-" +
            troupe::sdk::sortable_name(with.seen.failure_events++, 5);
  failure_json event{{"id", id},
                     {"event", failure_event_kind},
                     {"text", chat_line(with, job, run, tasks)},
                     {"path", with.paths().job(job)},
                     {"job", job},
                     {"run", run},
                     {"revision", record.revision},
                     {"due_ms", record.due},
                     {"time_ms", record.ended},
                     {"failed_tasks", tasks}};
  if (!record.key.empty()) event["key"] = record.key;
  auto json = event.dump(-1, ' ', false, failure_json::error_handler_t::replace);
  with.budget.spend(work_kind::announcement, json.size() / event_bytes_per_access);
  with.budget.add_bytes(json.size());
  return {std::move(id), std::move(json)};
}

std::optional<run_name> failed_run_in(std::string_view json) {
  if (!json.starts_with(R"({"id":)")) return std::nullopt;
  const auto event = nlohmann::json::parse(json, nullptr, false);
  const auto text = [&](const char* key) {
    const auto found = event.find(key);
    return found != event.end() && found->is_string() ? found->get<std::string>() : std::string{};
  };
  if (text("event") != failure_event_kind || !is_name(text("job")) || !is_run(text("run")))
    return std::nullopt;
  return run_name{text("job"), text("run")};
}

}  // namespace scheduler
