/// `troupe tasks runs`: the runs of jobs, and those in a job's backlog.
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <ostream>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/run_reports.hpp"
#include "client/commands/task_verbs.hpp"

namespace troupe::cli {
namespace {

/// The server lists the runs of several jobs by name, so the newest ones can be on any page.
constexpr std::uint32_t max_runs_sorted = 10'000;

std::string run_state_word(const tasks::run_facts& run) {
  const std::string name{name_of(run.state)};
  return name.empty() ? std::to_string(static_cast<unsigned>(run.state)) : name;
}

tasks::list_runs runs_request(const task_wish& wish) {
  tasks::list_runs request{.job = wish.on.job, .mount = wish.mount};
  if (const auto from = read_utc(wish.from)) request.from = time_at(*from);
  if (const auto until = read_utc(wish.until)) request.until = time_at(*until);
  for (const auto state : {tasks::state::active, tasks::state::succeeded, tasks::state::failed,
                           tasks::state::cancelled})
    if (name_of(state) == wish.state) request.state = state;
  return request;
}

/// Returns up to `limit` runs; `next` is empty if there are no more.
tasks::list_runs_result collect_runs(tasks::list_runs request, std::uint32_t limit,
                                     task_door& door) {
  tasks::list_runs_result all;
  do {
    request.limit = limit - static_cast<std::uint32_t>(all.runs.size());
    const auto page = door.call(request);
    all.runs.insert(all.runs.end(), page.runs.begin(), page.runs.end());
    all.next = request.after = page.next;
  } while (!all.next.empty() && all.runs.size() < limit);
  return all;
}

/// Returns the newest runs of each job, or nothing for very many jobs.
std::optional<std::vector<tasks::run_facts>> newest_of_each_job(const task_wish& wish,
                                                                task_door& door) {
  std::vector<std::string> jobs{wish.on.job};
  if (wish.on.job.empty()) {
    const auto page = door.call(tasks::list_jobs{.mount = wish.mount});
    if (!page.next.empty()) return std::nullopt;
    jobs.clear();
    for (const auto& job : page.jobs)
      if (!job.quarantined) jobs.push_back(job.job);
  }
  auto request = runs_request(wish);
  request.newest_first = true;
  std::vector<tasks::run_facts> all;
  for (const auto& job : jobs) {
    request.job = job;
    const auto own = collect_runs(request, wish.limit, door);
    all.insert(all.end(), own.runs.rbegin(), own.runs.rend());
  }
  return all;
}

json_value run_row_for_scripts(const tasks::run_facts& run) {
  const auto* const overdue = run.overdue ? "overdue" : "";
  return {{"job", run.job},
          {"run", run.run},
          {"state", run_state_word(run)},
          {"due", utc_text(epoch_ms(run.due))},
          {"begun", utc_text(epoch_ms(run.started))},
          {"ended", utc_text(epoch_ms(run.ended))},
          {"tasks", std::to_string(run.tasks)},
          {"promise", overdue},
          {"sla", overdue},
          {"key", run.key},
          {"tenant", run.tenant},
          {"priority", run.priority ? std::to_string(*run.priority) : ""},
          {"waiting", run.waiting}};
}

/// Appends the columns `tenant` and `key`, unless they would add nothing.
std::vector<std::string> with_key_columns(std::vector<std::string> columns,
                                          const std::vector<tasks::run_facts>& runs) {
  const auto has_tenant = [](const tasks::run_facts& run) { return !run.tenant.empty(); };
  const auto has_hashed_key = [](const tasks::run_facts& run) {
    return !run.key.empty() && !run.run.starts_with("k-");
  };
  if (std::ranges::any_of(runs, has_tenant)) columns.emplace_back("tenant");
  if (std::ranges::any_of(runs, has_hashed_key)) columns.emplace_back("key");
  return columns;
}

std::string runs_table_for_people(const std::vector<tasks::run_facts>& runs) {
  auto rows = json_value::array();
  for (const auto& run : runs) {
    const auto state = run.waiting.empty() ? run_state_word(run) : "waiting";
    auto& row = rows.emplace_back(run_row_for_scripts(run));
    row["state"] = state + (run.overdue ? ", overdue" : "");
    row["fire time"] = report_time(epoch_ms(run.due));
    row["duration"] = report_duration(epoch_ms(run.started), epoch_ms(run.ended));
  }
  return table_text(
      rows, with_key_columns({"job", "run", "state", "fire time", "duration", "tasks"}, runs));
}

/// Returns the `limit` newest runs, with the newest one last.
std::vector<tasks::run_facts> newest_last(std::vector<tasks::run_facts> runs, std::size_t limit) {
  std::ranges::stable_sort(runs, {}, [](const tasks::run_facts& run) { return epoch_ms(run.due); });
  runs.erase(runs.begin(), runs.end() - static_cast<std::ptrdiff_t>(std::min(limit, runs.size())));
  return runs;
}

json_value rows_for_scripts(const std::vector<tasks::run_facts>& runs) {
  auto rows = json_value::array();
  for (const auto& run : runs)
    rows.push_back(run_row_for_scripts(run));
  return rows;
}

void report_end_of_list(const task_wish& wish, workplace& at) {
  at.err << "troupe: the list ends at --limit " << wish.limit
         << "; raise it, or narrow the list with "
         << (wish.on.job.empty() ? "JOB or --from\n" : "--from\n");
}

void report_backlog_left_out(const task_wish& wish, task_door& door, workplace& at) {
  if (wish.on.job.empty() || (!wish.state.empty() && wish.state != "active")) return;
  const auto first =
      collect_runs({.job = wish.on.job, .mount = wish.mount, .backlog = true}, 1, door);
  if (!first.runs.empty())
    at.err << "troupe: more runs wait in the backlog; `troupe tasks runs " << wish.on.job
           << " --backlog` lists them\n";
}

/// `tasks delete --backlog` also deletes these runs, so the list must not hide them.
void report_postponed_left_out(const task_wish& wish, task_door& door, workplace& at) {
  const auto backlog = summary_if_readable(wish, door).backlog;
  if (backlog && backlog->postponed > 0)
    at.err << "troupe: the backlog also has " << count_of(backlog->postponed, "postponed run")
           << "; see `troupe tasks runs " << wish.on.job << " --state active`\n";
}

/// Returns matching runs that include the newest ones.
std::vector<tasks::run_facts> newest_candidates(const task_wish& wish, task_door& door,
                                                workplace& at) {
  if (auto newest = newest_of_each_job(wish, door)) return *std::move(newest);
  auto all = collect_runs(runs_request(wish), std::max(wish.limit, max_runs_sorted), door);
  if (!all.next.empty())
    tell_terminal(
        at, formatted("over {} runs match, so the newest ones may be missing", all.runs.size()));
  return std::move(all.runs);
}

}  // namespace

void add_backlog_list(command_spec& command, task_wish& wish) {
  auto* const backlog =
      command.add_flag("--backlog", wish.backlog, "List the runs that wait in the job's backlog");
  backlog->needs(command.get_option("JOB"))
      ->excludes(command.get_option("--state"))
      ->excludes(command.get_option("--newest-first"));
  command
      .add_option("--tenant", wish.only_tenant, "Only this tenant's runs; '' for those without one")
      ->type_name("NAME")
      ->needs(backlog);
}

int show_runs(const task_wish& wish, task_door& door, workplace& at) {
  auto request = runs_request(wish);
  request.newest_first = wish.newest_first;
  request.backlog = wish.backlog;
  request.tenant = wish.only_tenant.value_or("");
  request.without_tenant = wish.only_tenant && wish.only_tenant->empty();
  const auto all = collect_runs(request, wish.limit, door);
  const auto rows = rows_for_scripts(all.runs);
  std::string text;
  if (wish.backlog)
    text = table_text(rows, {"run", "due", "priority", "tenant", "key"});
  else if (::isatty(STDOUT_FILENO) == 0)
    text = table_text(
        rows, with_key_columns({"job", "run", "state", "due", "begun", "ended", "tasks", "promise"},
                               all.runs));
  else if (wish.newest_first)
    text = runs_table_for_people(all.runs);
  else if (all.next.empty())
    text = runs_table_for_people(newest_last(all.runs, wish.limit));
  else
    text = runs_table_for_people(newest_last(newest_candidates(wish, door, at), wish.limit));
  at.show.record(json_line({{"runs", rows}}), text);
  if (!all.next.empty()) report_end_of_list(wish, at);
  if (wish.backlog)
    report_postponed_left_out(wish, door, at);
  else
    report_backlog_left_out(wish, door, at);
  return exit_ok;
}

}  // namespace troupe::cli
