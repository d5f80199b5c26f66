#include <unistd.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <ostream>
#include <set>
#include <sstream>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/codec/task_records.hpp"
#include "client/commands/codec/job_file.hpp"
#include "client/commands/json_output.hpp"
#include "client/commands/missing_workers.hpp"
#include "client/commands/task_verbs.hpp"
#include "codec/job_codec.hpp"
#include "codec/record_codec.hpp"
#include "core/assignment/placement.hpp"
#include "core/runs/job_inputs.hpp"
#include "core/znodes/text.hpp"
#include "core/znodes/text_fields.hpp"

namespace troupe::cli {
namespace {

using table_line = std::vector<std::string>;

std::string words_if(bool that, const char* words) { return that ? words : ""; }

/// The node's data, or nothing if it is not there (any more).
std::optional<read_result> node_at(workplace& at, const std::string& path) {
  auto answer = at.with.read(get_data_op{path});
  if (answer.error != error_code::ok) return std::nullopt;
  return answer;
}

/// Reads the data of each path, with one round trip for a page of them.
std::vector<read_result> read_in_pages(workplace& at, const std::vector<std::string>& paths) {
  constexpr std::size_t reads_per_page = 100;
  std::vector<read_result> results;
  for (std::size_t first = 0; first < paths.size(); first += reads_per_page) {
    std::vector<read_op> page;
    for (auto i = first; i < std::min(paths.size(), first + reads_per_page); ++i)
      page.emplace_back(get_data_op{paths[i]});
    for (auto& result : at.with.read_all(page)) {
      const bool is_final = result.error == error_code::ok || result.error == error_code::no_node;
      results.push_back(is_final ? std::move(result)
                                 : at.with.read(get_data_op{paths[results.size()]}));
    }
  }
  return results;
}

std::vector<read_result> read_named(workplace& at, const std::string& parent,
                                    std::vector<std::string> names) {
  for (auto& name : names)
    name = child_path(parent, name);
  return read_in_pages(at, names);
}

/// Returns the entries in `field` of all pages of one of the scheduler's lists.
json_value readable_entries(const task_wish& wish, workplace& at, const std::string& method,
                            const std::string& field) {
  auto entries = json_value::array();
  std::string after;
  do {
    const auto page =
        json_value::parse(at.with.call(wish.mount, method, json_value{{"after", after}}.dump()));
    for (const auto& entry : page.at(field))
      entries.push_back(entry);
    after = page.at("next");
  } while (!after.empty());
  return entries;
}

/// Asks the scheduler for the jobs or workers that the caller may read.
std::vector<std::string> readable_names(const task_wish& wish, workplace& at,
                                        const std::string& folder) {
  std::vector<std::string> names;
  for (const auto& entry : readable_entries(wish, at, "list_" + folder, folder))
    names.push_back(entry.at(folder.substr(0, folder.size() - 1)));
  return names;
}

/// Gets a znode's name, the znode, and its namesake in the folder of details, or null.
using row_describer = std::function<std::optional<table_line>(
    const std::string& name, const read_result& node, const read_result* details)>;

/// A line for each node below the mount's folder; `describe` gives nothing for what it cannot read,
/// and what is deleted meanwhile is left out.
int show_folder(const task_wish& wish, workplace& at, const std::string& folder,
                const std::string& details_folder, const table_line& columns,
                const row_describer& describe,
                const std::function<void(const std::vector<table_line>&)>& print = {}) {
  const auto path = wish.mount + "/" + folder;
  const auto answer = at.with.read(get_children_op{path});
  if (answer.error == error_code::no_node) {
    at.err << "troupe: there is no " << path
           << "; check that the server runs a scheduler, and name its mount with --mount\n";
    return exit_refused;
  }
  const bool is_filtered =
      answer.error == error_code::no_auth && (folder == "jobs" || folder == "workers");
  if (answer.error != error_code::ok && !is_filtered) return refused(at, path, answer.error);
  auto names = is_filtered ? readable_names(wish, at, folder) : answer.names.to_vector();
  std::sort(names.begin(), names.end());
  std::vector<table_line> all;
  const auto nodes = read_named(at, path, names);
  std::vector<read_result> details;
  if (!details_folder.empty()) details = read_named(at, wish.mount + "/" + details_folder, names);
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (nodes[i].error != error_code::ok) continue;
    const bool has_details = !details.empty() && details[i].error == error_code::ok;
    auto line = describe(names[i], nodes[i], has_details ? &details[i] : nullptr);
    if (!line) {
      line.emplace(columns.size());
      line->back() = "(cannot be read)";
    }
    line->insert(line->begin(), names[i]);
    line->resize(columns.size());
    all.push_back(std::move(*line));
  }
  if (print)
    print(all);
  else
    at.show.lines(folder, columns, all);
  return exit_ok;
}

/// "cpu=2/8": the used amount and the capacity of each resource that is in use.
std::string used_of(const holding_state& has, const scheduler::resources& capacity) {
  std::vector<std::string> words;
  for (const auto& [name, amount] : has.used) {
    if (name.starts_with('~')) continue;  // The scheduler's own resource.
    const auto found = capacity.find(name);
    const auto limit = found == capacity.end() ? 0 : found->second;
    words.push_back(formatted("{}={}/{}", name, amount, limit));
  }
  return joined(words, " ");
}

/// The cell is empty for a record without the field, because scripts read it from `--json`.
std::string draining_cell(const scheduler::worker_record& record, const read_result& node) {
  if (record.draining) return "yes";
  const auto fields = scheduler::text_fields::parse(node.data.view());
  return fields && fields->text("draining").empty() ? "" : "no";
}

/// Explains why the scheduler does not use a worker or a part of its record. Empty if it does.
std::string worker_problem(const std::string& name, const read_result& node, bool is_stalled) {
  if (!scheduler::is_name(name))
    return "gets no tasks: its name must have 1 to 64 of the characters a-z A-Z 0-9 _ -";
  if (!node.stat.ephemeral_owner)
    return "gets no tasks: the znode is not ephemeral; recreate it as an ephemeral znode";
  const auto record = scheduler::read_worker(node.data.view());
  if (!record) return "gets no tasks: " + record.error().message;
  if (auto hang = scheduler::hang_problem(*record, is_stalled); !hang.empty()) return hang;
  const auto unknown = scheduler::unknown_worker_keys(node.data.view());
  return unknown.empty() ? "" : "ignored keys: " + joined(unknown, ",");
}

/// Returns the newest fire time that has a run, or zero. A run with a key counts from its start,
/// because runs do not leave the backlog in the order in which they became due.
std::int64_t newest_run_ms(const tasks::job_facts& job) {
  std::int64_t newest = 0;
  for (const auto& run : job.runs)
    newest = std::max(newest, epoch_ms(run.key.empty() ? run.due : run.started));
  return newest;
}

json_value objects_of_table(const table_line& columns, const std::vector<table_line>& lines) {
  auto rows = json_value::array();
  for (const auto& line : lines) {
    auto& row = rows.emplace_back(json_value::object());
    for (std::size_t i = 0; i < columns.size(); ++i)
      row[columns[i]] = line[i];
  }
  return rows;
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
void print_waiting(const task_wish& wish, workplace& at, const table_line& columns,
                   const std::vector<table_line>& all) {
  auto rows = objects_of_table(columns, all);
  const auto stored = json_line({{"ready", rows}});
  const std::string vague{scheduler::to_string(scheduler::obstacle::label)};
  const auto is_vague = [&](const table_line& line) { return line.back() == vague; };
  const auto offered =
      std::ranges::any_of(all, is_vague) ? offered_labels(wish.mount, at) : std::nullopt;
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

/// A terminal shows the load that the scheduler compares. Scripts rely on that of the tasks alone.
void print_workers(const table_line& columns, const std::vector<table_line>& lines,
                   const std::map<std::string, std::int64_t>& total_loads, workplace& at) {
  if (::isatty(STDOUT_FILENO) == 0 || lines.empty()) {
    at.show.lines("workers", columns, lines);
    return;
  }
  const auto rows = objects_of_table(columns, lines);
  auto shown = rows;
  for (auto& row : shown)
    row["load"] = std::to_string(total_loads.at(row["worker"].get<std::string>()));
  at.show.record(json_line({{"workers", rows}}), table_text(shown, columns));
}

void report_repairable_jobs(const std::map<std::string, tasks::job_facts>& jobs, workplace& at) {
  constexpr std::size_t max_named = 5;
  std::size_t count = 0;
  for (const auto& [name, job] : jobs)
    if (job.repairable_runs > 0 && ++count <= max_named) report_repairable_runs(job, at);
  if (count > max_named)
    at.err << "troupe: " << count << " jobs in all have such runs; see `failed_runs` in --json\n";
}

/// Adds what only the scheduler knows to the lines that were read from znodes, and prints them.
void print_jobs(table_line columns, const std::vector<table_line>& lines, const task_wish& wish,
                task_door& door, workplace& at) {
  std::map<std::string, tasks::job_facts> known;
  try {
    for (const auto& job : all_jobs(wish.mount, door))
      known[job.job] = job;
  } catch (const std::runtime_error& error) {
    at.err << "troupe: cannot tell which jobs are failing: " << harmless(error.what()) << '\n';
  }
  auto rows = objects_of_table(columns, lines), shown = json_value::array();
  bool has_backlog = false, has_failed_runs = false;
  for (auto& row : rows) {
    const auto found = known.find(row["job"].get<std::string>());
    const auto job = found != known.end() ? found->second : tasks::job_facts{};
    const auto last_run_ms = newest_run_ms(job);
    row["last_run"] = utc_text(last_run_ms);
    row["problem"] = words_if(job.failing, "failing");
    row["job_set"] = job.job_set;
    row["backlog"] = std::to_string(job.backlog ? job.backlog->runs : 0);
    has_backlog = has_backlog || job.backlog;
    row["failed_runs"] = std::to_string(job.repairable_runs);
    has_failed_runs = has_failed_runs || job.repairable_runs > 0;
    // In JSON, `last` stays the time up to which the schedule has been followed.
    auto& line = shown.emplace_back(row);
    if (found != known.end()) line["last"] = last_run_ms == 0 ? "-" : utc_text(last_run_ms);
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
  report_repairable_jobs(known, at);
}

}  // namespace

std::vector<tasks::job_facts> all_jobs(const std::string& mount, task_door& door) {
  std::vector<tasks::job_facts> jobs;
  tasks::list_jobs_result page;
  do {
    page = door.call(tasks::list_jobs{.after = page.next, .mount = mount});
    jobs.insert(jobs.end(), page.jobs.begin(), page.jobs.end());
  } while (!page.next.empty());
  return jobs;
}

std::string stored_definition(const std::string& mount, const std::string& name, workplace& at) {
  const auto path = mount + "/jobs/" + name;
  const auto node = node_at(at, path);
  const auto state = node ? job_state_in(node->data.view()) : std::nullopt;
  const auto definition =
      state ? node_at(at, path + "/" + std::to_string(state->revision)) : std::nullopt;
  return definition ? std::string{definition->data.view()} : "";
}

bool is_defined_by_program(const std::string& mount, const std::string& name, workplace& at) {
  const auto node = scheduler::is_name(name) ? node_at(at, mount + "/jobs/" + name) : std::nullopt;
  scheduler::job_record record;
  return node && scheduler::decode(node->data.view(), record) && record.by_program;
}

int show_jobs(const task_wish& wish, task_door& door, workplace& at) {
  const auto all = node_at(at, wish.mount + "/pools/~all");
  const bool all_paused = all && pool_state_in(all->data.view()).value_or(pool_state{}).paused;
  const table_line columns{"job", "state", "revision", "active", "queued", "last", "next"};
  return show_folder(
      wish, at, "jobs", "triggers", columns,
      [&](const std::string&, const read_result& node,
          const read_result* trigger) -> std::optional<table_line> {
        const auto state = job_state_in(node.data.view());
        if (!state) return std::nullopt;
        trigger_state due;
        if (trigger) due = trigger_state_in(trigger->data.view()).value_or(due);
        return table_line{state->deleted  ? "being deleted"
                          : state->paused ? "paused"
                          : all_paused    ? "all paused"
                                          : "on",
                          std::to_string(state->revision),
                          std::to_string(due.active),
                          std::to_string(due.queued),
                          utc_text(due.last_ms),
                          utc_text(due.next_ms)};
      },
      [&](const std::vector<table_line>& lines) { print_jobs(columns, lines, wish, door, at); });
}

std::string job_name_hint(const task_wish& wish, workplace& at) {
  recipe_client client{at, wish.mount};
  return name_hint(wish.on.job, listed_names(client, "list_jobs", "jobs", "job"));
}

int show_definition(const task_wish& wish, task_door&, workplace& at) {
  const auto path = wish.mount + "/jobs/" + wish.on.job;
  const auto definition = stored_definition(wish.mount, wish.on.job, at);
  const auto shown = show_job(definition);
  if (shown.is_null()) {
    at.err << "troupe: there is no readable job definition at " << path
           << "; `troupe tasks jobs` lists the jobs that you may read" << job_name_hint(wish, at)
           << '\n';
    return exit_refused;
  }
  at.show.document("job", shown.dump(), masked_yaml_of(show_job(definition, key_style::standard)));
  return exit_ok;
}

std::optional<std::vector<scheduler::worker_record>> active_workers(const std::string& mount,
                                                                    workplace& at) {
  const auto path = mount + "/workers";
  const auto listed = at.with.read(get_children_op{path});
  if (listed.error != error_code::ok) return std::nullopt;
  std::vector<scheduler::worker_record> workers;
  for (const auto& node : read_named(at, path, listed.names.to_vector())) {
    if (node.error == error_code::no_node) continue;
    if (node.error != error_code::ok) return std::nullopt;
    const auto record = scheduler::read_worker(node.data.view());
    if (record && !record->draining) workers.push_back(*record);
  }
  return workers;
}

int show_workers(const task_wish& wish, task_door&, workplace& at) {
  const table_line columns{"worker", "session", "slots",    "tasks",  "load",
                           "used",   "labels",  "draining", "problem"};
  std::map<std::string, std::int64_t> total_loads;
  return show_folder(
      wish, at, "workers", "inbox", columns,
      [&](const std::string& name, const read_result& node, const read_result* inbox) {
        const auto parsed = scheduler::read_worker(node.data.view());
        const auto record = parsed ? *parsed : scheduler::worker_record{0, 0, {}, {}, false};
        holding_state has;
        if (inbox) has = holding_state_in(inbox->data.view()).value_or(has);
        const auto tasks = inbox ? inbox->stat.num_children : 0;
        total_loads[name] = has.load + record.load;
        return table_line{to_string(node.stat.ephemeral_owner),
                          std::to_string(record.slots),
                          std::to_string(tasks),
                          std::to_string(has.load),
                          used_of(has, record.capacity),
                          joined(record.labels, ","),
                          draining_cell(record, node),
                          worker_problem(name, node, has.is_stalled)};
      },
      [&](const auto& lines) { print_workers(columns, lines, total_loads, at); });
}

int show_pools(const task_wish& wish, task_door&, workplace& at) {
  return show_folder(wish, at, "pools", "", {"pool", "limit", "used", "state"},
                     [](const std::string&, const read_result& node,
                        const read_result*) -> std::optional<table_line> {
                       const auto pool = pool_state_in(node.data.view());
                       if (!pool) return std::nullopt;
                       const bool limited = pool->limit != std::uint32_t(-1);
                       return table_line{limited ? std::to_string(pool->limit) : "none",
                                         std::to_string(pool->used),
                                         words_if(pool->paused, "paused")};
                     });
}

int show_waiting(const task_wish& wish, task_door&, workplace& at) {
  const table_line columns{"kind", "job", "pool", "labels", "since", "why"};
  std::vector<table_line> rows;
  for (const auto& kind : readable_entries(wish, at, "list_waiting", "kinds")) {
    rows.push_back({kind.at("kind"), kind.at("job"), kind.at("pool"),
                    joined(kind.at("labels").get<std::vector<std::string>>(), ","),
                    utc_text(kind.at("since_ms").get<std::int64_t>()), kind.at("reason")});
  }
  print_waiting(wish, at, columns, rows);
  return exit_ok;
}

}  // namespace troupe::cli
