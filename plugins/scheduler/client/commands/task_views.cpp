#include <unistd.h>

#include <algorithm>
#include <optional>
#include <ostream>
#include <set>
#include <sstream>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/codec/job_file.hpp"
#include "client/commands/json_output.hpp"
#include "client/commands/missing_workers.hpp"
#include "client/commands/task_verbs.hpp"
#include "core/assignment/placement.hpp"
#include "core/runs/job_inputs.hpp"

namespace troupe::cli {
namespace {

std::string words_if(bool that, const char* words) { return that ? words : ""; }

/// Returns the newest fire time that has a run, or zero. A run with a key counts from its start,
/// because runs do not leave the backlog in the order in which they became due.
std::int64_t newest_run_ms(const tasks::job_facts& job) {
  std::int64_t newest = 0;
  for (const auto& run : job.runs)
    newest = std::max(newest, epoch_ms(run.key.empty() ? run.due : run.started));
  return newest;
}

/// Names the missing kind of worker on stderr where the released reasons on stdout do not.
void add_missing_kinds(workplace& at, const std::vector<table_line>& all) {
  std::set<std::string> notices;
  for (const auto& line : all) {
    const auto missing = scheduler::missing_worker(line.front(), line.back());
    if (!missing.empty() && missing != line.back()) notices.insert(missing);
  }
  for (const auto& notice : notices)
    at.err << "troupe: " << notice << '\n';
}

/// Prints the table of `tasks waiting`. Its text names the labels that no worker has.
void print_waiting(const task_wish& wish, task_door& door, workplace& at,
                   const table_line& columns, const std::vector<table_line>& all) {
  auto rows = objects_of_table(columns, all);
  const auto stored = json_line({{"ready", rows}});
  const std::string vague{scheduler::to_string(scheduler::obstacle::label)};
  const auto is_vague = [&](const table_line& line) { return line.back() == vague; };
  const auto offered =
      std::ranges::any_of(all, is_vague) ? offered_labels(wish.mount, door) : std::nullopt;
  for (std::size_t i = 0; offered && i < all.size(); ++i) {
    if (!is_vague(all[i])) continue;
    std::vector<std::string> missing;
    std::istringstream labels{rows[i]["labels"].get<std::string>()};
    for (std::string label; std::getline(labels, label, ',');) {
      if (!offered->labels.contains(label) && !label.starts_with(scheduler::feature_label_prefix))
        missing.push_back(label);
    }
    if (missing.empty()) continue;
    rows[i]["why"] =
        std::string{offered->is_complete ? "no worker" : "no worker that you may list"} +
        (missing.size() == 1 ? " has the label " : " has the labels ") + joined(missing, ",");
  }
  at.show.record(stored, table_text(rows, columns));
  add_missing_kinds(at, all);
}

void report_repairable_jobs(const std::vector<tasks::job_facts>& jobs, workplace& at) {
  constexpr std::size_t max_named = 5;
  std::size_t count = 0;
  for (const auto& job : jobs)
    if (job.repairable_runs > 0 && ++count <= max_named) report_repairable_runs(job, at);
  if (count > max_named)
    at.err << "troupe: " << count << " jobs in all have such runs; see `failed_runs` in --json\n";
}

const char* job_state_word(const tasks::job_facts& job, bool all_paused) {
  if (job.deleted) return "being deleted";
  if (job.paused) return "paused";
  return all_paused ? "all paused" : "on";
}

table_line job_cells(const tasks::job_facts& job, bool all_paused) {
  if (job.quarantined) return {job.job, "", "", "", "", "", "(cannot be read)"};
  return {job.job,
          job_state_word(job, all_paused),
          std::to_string(job.revision),
          std::to_string(job.active_runs),
          std::to_string(job.queued),
          utc_text(epoch_ms(job.last)),
          utc_text(epoch_ms(job.next))};
}

void print_jobs(const std::vector<tasks::job_facts>& jobs, bool all_paused, workplace& at) {
  table_line columns{"job", "state", "revision", "active", "queued", "last", "next"};
  auto rows = json_value::array(), shown = json_value::array();
  bool has_backlog = false, has_failed_runs = false;
  for (const auto& job : jobs) {
    auto& row = rows.emplace_back(objects_of_table(columns, {job_cells(job, all_paused)}).at(0));
    const auto last_run_ms = newest_run_ms(job);
    row["last_run"] = utc_text(last_run_ms);
    row["problem"] = job.failing ? "failing" : words_if(job.held_fire_times > 0, "held runs");
    row["job_set"] = job.job_set;
    row["backlog"] = std::to_string(job.backlog ? job.backlog->runs : 0);
    has_backlog = has_backlog || job.backlog;
    row["failed_runs"] = std::to_string(job.repairable_runs);
    has_failed_runs = has_failed_runs || job.repairable_runs > 0;
    // In JSON, `last` stays the time up to which the schedule has been followed.
    auto& line = shown.emplace_back(row);
    line["last"] = last_run_ms == 0 ? "-" : utc_text(last_run_ms);
    const bool has_zone = !job.schedule.empty() && !job.timezone.empty();
    line["schedule"] = has_zone ? formatted("{} ({})", job.schedule, job.timezone) : job.schedule;
  }
  // Scripts rely on the released columns.
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  if (is_terminal) columns.insert(std::ranges::find(columns, "last"), "schedule");
  columns.emplace_back("problem");
  if (has_backlog)
    columns.insert(is_terminal ? std::ranges::find(columns, "queued") : columns.end(), "backlog");
  if (has_failed_runs && is_terminal) columns.emplace_back("failed_runs");
  at.show.record(json_line({{"jobs", rows}}), table_text(shown, columns));
  report_repairable_jobs(jobs, at);
}

}  // namespace

json_value objects_of_table(const table_line& columns, const std::vector<table_line>& lines) {
  auto rows = json_value::array();
  for (const auto& line : lines) {
    auto& row = rows.emplace_back(json_value::object());
    for (std::size_t i = 0; i < columns.size(); ++i)
      row[columns[i]] = line[i];
  }
  return rows;
}

std::vector<tasks::job_facts> all_jobs(const std::string& mount, task_door& door) {
  std::vector<tasks::job_facts> jobs;
  door.for_each_page(tasks::list_jobs{.mount = mount},
                     [&](const auto& page) { jobs.append_range(page.jobs); });
  return jobs;
}

int show_jobs(const task_wish& wish, task_door& door, workplace& at) {
  std::vector<tasks::job_facts> jobs;
  bool all_paused = false;
  door.for_each_page(tasks::list_jobs{.mount = wish.mount}, [&](const auto& page) {
    jobs.append_range(page.jobs);
    jobs.append_range(page.deleted_jobs);
    all_paused = page.all_paused;
  });
  std::ranges::sort(jobs, {}, &tasks::job_facts::job);
  print_jobs(jobs, all_paused, at);
  return exit_ok;
}

std::string job_name_hint(const task_wish& wish, workplace& at) {
  recipe_client client{at, wish.mount};
  return name_hint(wish.on.job, listed_names(client, "list_jobs", "jobs", "job"));
}

int show_definition(const task_wish& wish, task_door& door, workplace& at) {
  const auto definition = door.definition(wish.mount, wish.on.job);
  const auto shown = show_job(definition);
  if (shown.is_null()) {
    at.err << "troupe: there is no readable job " << harmless(wish.on.job)
           << "; `troupe tasks jobs` lists the jobs that you may read" << job_name_hint(wish, at)
           << '\n';
    return exit_refused;
  }
  at.show.document("job", shown.dump(), masked_yaml_of(show_job(definition, key_style::standard)));
  return exit_ok;
}

int show_pools(const task_wish& wish, task_door& door, workplace& at) {
  std::vector<table_line> lines;
  door.for_each_page(tasks::list_pools{.mount = wish.mount}, [&](const auto& page) {
    for (const auto& pool : page.pools) {
      if (pool.quarantined)
        lines.push_back({pool.pool, "", "", "(cannot be read)"});
      else
        lines.push_back({pool.pool, pool.limit ? std::to_string(*pool.limit) : "none",
                         std::to_string(pool.used), words_if(pool.paused, "paused")});
    }
  });
  at.show.lines("pools", {"pool", "limit", "used", "state"}, lines);
  return exit_ok;
}

int show_waiting(const task_wish& wish, task_door& door, workplace& at) {
  const table_line columns{"kind", "job", "pool", "labels", "since", "why"};
  std::vector<table_line> rows;
  door.for_each_page(tasks::list_waiting{.mount = wish.mount}, [&](const auto& page) {
    for (const auto& kind : page.kinds)
      rows.push_back({kind.kind, kind.job, kind.pool, joined(kind.labels, ","),
                      utc_text(epoch_ms(kind.since)), kind.reason});
  });
  print_waiting(wish, door, at, columns, rows);
  return exit_ok;
}

}  // namespace troupe::cli
