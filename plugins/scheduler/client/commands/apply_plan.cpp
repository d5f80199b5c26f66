#include "client/commands/apply_plan.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include <troupe/base/masked_url.hpp>
#include <troupe/base/text.hpp>

#include "client/commands/codec/job_file.hpp"
#include "client/commands/job_set.hpp"
#include "client/commands/json_output.hpp"
#include "codec/job_codec.hpp"
#include "core/runs/dag.hpp"

namespace troupe::cli {
namespace {

using definitions_by_name = std::map<std::string, const scheduler::job_definition*>;

/// Returns the names so that each job comes after those that it follows and, where that is
/// possible, after the job that handles its failures. `follows` must not form a cycle.
std::vector<std::string> in_reference_order(definitions_by_name jobs) {
  std::vector<std::string> order;
  const auto take_ready = [&](bool with_handlers) {
    for (auto entry = jobs.begin(); entry != jobs.end();) {
      const auto& job = *entry->second;
      if (std::ranges::any_of(with_handlers ? referenced_jobs(job) : job.follows,
                              [&](const std::string& name) { return jobs.contains(name); })) {
        ++entry;
        continue;
      }
      order.push_back(entry->first);
      entry = jobs.erase(entry);
      if (!with_handlers) break;
    }
  };
  while (!jobs.empty()) {
    const auto left = jobs.size();
    take_ready(true);
    if (left == jobs.size()) take_ready(false);
    TROUPE_CHECK(jobs.size() < left, "one job follows none of the others");
  }
  return order;
}

/// Finds jobs that would start each other for ever, through `follows` and `on_failure`.
std::optional<std::vector<std::string>> cycle_of_starts(const definitions_by_name& jobs) {
  std::map<std::string, std::set<std::string>> started_by;
  for (const auto& [name, job] : jobs) {
    started_by[name].insert(job->follows.begin(), job->follows.end());
    if (jobs.contains(job->on_failure.job)) started_by[job->on_failure.job].insert(name);
  }
  std::vector<scheduler::task_definition> graph;
  for (const auto& [name, starters] : started_by) {
    auto& vertex = graph.emplace_back();
    vertex.name = name;
    for (const auto& starter : starters)
      if (jobs.contains(starter)) vertex.upstream.push_back(starter);
  }
  return scheduler::find_cycle(graph);
}

/// Adds each value under its path, such as `tasks.pack.timeout`.
void flatten_job_keys(const json_value& value, const std::string& path,
                      std::map<std::string, std::string>& into) {
  if (path == "tasks") {
    std::vector<std::string> names;
    for (auto task : value) {
      const auto name = task.value("name", "");
      names.push_back(name);
      task.erase("name");
      flatten_job_keys(task, "tasks." + name, into);
    }
    into[path] = joined(names, ", ");
  } else if (value.is_object()) {
    for (const auto& entry : value.items())
      flatten_job_keys(entry.value(), (path.empty() ? "" : path + ".") + entry.key(), into);
  } else {
    into[path] = value.is_string() ? value.get<std::string>() : json_line(value);
  }
}

std::vector<std::string> job_differences(const scheduler::job_definition& before,
                                         const scheduler::job_definition& after) {
  std::map<std::string, std::string> removed, added;
  flatten_job_keys(show_job(scheduler::encode(before).view(), key_style::standard), "", removed);
  flatten_job_keys(show_job(scheduler::encode(after).view(), key_style::standard), "", added);
  auto all = removed;
  all.insert(added.begin(), added.end());
  std::vector<std::string> lines;
  for (const auto& entry : all) {
    const auto& path = entry.first;
    const bool was_set = removed.contains(path), is_set = added.contains(path);
    if (was_set && is_set && removed.at(path) == added.at(path)) continue;
    const auto shown = [&path](const std::string& value) {
      return formatted("{}: {}", path, path == "on_failure.webhook" ? masked_url(value) : value);
    };
    if (was_set) lines.push_back("- " + shown(removed.at(path)));
    if (is_set) lines.push_back("+ " + shown(added.at(path)));
  }
  return lines;
}

bool is_in_job_sets(const std::vector<std::string>& sets, const scheduler::job_definition& job) {
  return std::ranges::any_of(sets,
                             [&](const auto& root) { return job_set_covers(root, job.job_set); });
}

/// The jobs that the server has in other sets, by those sets.
using foreign_jobs = std::map<std::string, std::vector<const sourced_job*>>;

/// Returns one error for each set with its subdirectories, because a moved directory has many jobs.
std::string foreign_job_errors(foreign_jobs sets) {
  std::string errors;
  while (!sets.empty()) {
    const auto root = sets.begin()->first;
    const auto& source = *sets.begin()->second.front();
    std::size_t count = 0;
    for (const auto& [set, jobs] : sets)
      if (job_set_covers(root, set)) count += jobs.size();
    std::erase_if(sets, [&](const auto& entry) { return job_set_covers(root, entry.first); });
    errors += source.error(formatted(
        "the job {}{} to the set {}, not to {}; rename the job{}{}, or pass --job-set with that "
        "set if these are its files",
        source.job.name, count == 1 ? " belongs" : formatted(" and {} more belong", count - 1),
        root, source.job.job_set, count == 1 ? "" : "s",
        source.tree.is_null() ? " with --prefix NAME" : ""));
  }
  return errors;
}

void plan_definition(const sourced_job& source, const scheduler::job_definition* stored,
                     const std::vector<std::string>& sets, apply_plan& plan,
                     foreign_jobs& foreign) {
  const auto& job = source.job;
  if (stored == nullptr) {
    plan.changes.push_back({job_change::kind::create, job.name, &source});
  } else if (*stored == job) {
    plan.unchanged.push_back(&source);
  } else if (stored->job_set.empty() || is_in_job_sets(sets, *stored)) {
    plan.changes.push_back(
        {job_change::kind::update, job.name, &source, job_differences(*stored, job)});
  } else {
    foreign[stored->job_set].push_back(&source);
  }
}

void plan_deletions(const std::vector<sourced_job>& wanted, definitions_by_name orphans,
                    apply_plan& plan) {
  for (const auto& source : wanted)
    for (const auto& name : referenced_jobs(source.job))
      if (orphans.contains(name))
        plan.errors += source.error(
            formatted("{}{}, which --prune would delete; restore its file, or remove the reference",
                      name == source.job.on_failure.job ? "on_failure" : "follows",
                      " names the job " + name));
  const auto order = in_reference_order(std::move(orphans));
  for (auto name = order.rbegin(); name != order.rend(); ++name)
    plan.changes.push_back({job_change::kind::remove, *name});
}

/// Returns an error for each job of `orphans` that `job`, which has no file, refers to.
std::string outside_reference_errors(const scheduler::job_definition& job,
                                     const definitions_by_name& orphans) {
  std::string errors;
  for (const auto& name : referenced_jobs(job))
    if (orphans.contains(name))
      errors += formatted("troupe: --prune would delete the job {}, but the job {} names it in "
                          "`{}`; restore its file, or remove the reference first\n",
                          name, job.name, name == job.on_failure.job ? "on_failure" : "follows");
  return errors;
}

}  // namespace

std::string duplicate_job_errors(const std::vector<sourced_job>& jobs) {
  std::map<std::string, const sourced_job*> first;
  std::string errors;
  for (const auto& source : jobs)
    if (const auto [known, is_new] = first.emplace(source.job.name, &source); !is_new)
      errors += source.error(formatted("the job {} is also defined in {}; rename one of them",
                                       source.job.name, known->second->place()));
  return errors;
}

std::vector<std::string> referenced_jobs(const scheduler::job_definition& job) {
  auto names = job.follows;
  if (!job.on_failure.job.empty()) names.push_back(job.on_failure.job);
  return names;
}

apply_plan plan_apply(const std::vector<sourced_job>& wanted,
                      const std::map<std::string, scheduler::job_definition>& stored,
                      const std::vector<std::string>& sets, bool prune,
                      const std::string& replaced_set) {
  std::map<std::string, const sourced_job*> sources;
  definitions_by_name unordered, orphans;
  for (const auto& source : wanted) {
    sources[source.job.name] = &source;
    unordered[source.job.name] = &source.job;
  }
  apply_plan plan;
  if (const auto cycle = cycle_of_starts(unordered)) {
    plan.errors = sources.at(cycle->front())
                      ->error(formatted("jobs would start each other in a cycle: {}; remove one "
                                        "entry of `follows` or `on_failure`",
                                        joined(*cycle, " -> ")));
    return plan;
  }
  foreign_jobs foreign;
  for (const auto& name : in_reference_order(unordered)) {
    const auto& source = *sources.at(name);
    const auto found = stored.find(name);
    plan_definition(source, found == stored.end() ? nullptr : &found->second, sets, plan, foreign);
    unordered.erase(name);
    if (const auto& handler = source.job.on_failure.job;
        unordered.contains(handler) && !stored.contains(handler))
      plan.errors += source.error(formatted("on_failure names the new job {}, which needs this job "
                                            "to exist first; apply the files once without this key",
                                            handler));
  }
  plan.errors += foreign_job_errors(std::move(foreign));
  for (const auto& [name, job] : stored) {
    if (sources.contains(name) || !is_in_job_sets(sets, job)) continue;
    if (prune || job.job_set == replaced_set)
      orphans[name] = &job;
    else
      plan.orphans.push_back(name);
  }
  for (const auto& [name, job] : stored)
    if (!sources.contains(name) && !orphans.contains(name))
      plan.errors += outside_reference_errors(job, orphans);
  plan_deletions(wanted, std::move(orphans), plan);
  return plan;
}

}  // namespace troupe::cli
