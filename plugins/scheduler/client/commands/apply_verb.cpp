/// `troupe tasks apply`: finds the files, has the server check them, and executes the plan.
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <ostream>
#include <set>
#include <span>

#include <troupe/base/text.hpp>

#include "client/commands/apply_execution.hpp"
#include "client/commands/apply_plan.hpp"
#include "client/commands/apply_warnings.hpp"
#include "client/commands/codec/job_file.hpp"
#include "client/commands/crontab_import.hpp"
#include "client/commands/job_check.hpp"
#include "client/commands/job_set.hpp"
#include "client/commands/json_output.hpp"
#include "client/commands/missing_workers.hpp"
#include "client/commands/task_verbs.hpp"
#include "codec/job_codec.hpp"
#include "core/cron/cron_field.hpp"

namespace troupe::cli {
namespace {

/// Collects the jobs of the paths on the command line, each with its set.
class job_collector {
public:
  explicit job_collector(const task_wish& wish) : wish_(wish) {}

  void add_path(const std::string& path) {
    const bool is_directory = std::filesystem::is_directory(path);
    if (wish_.prune && !is_directory)
      throw usage_error(formatted(
          "--prune needs whole directories, but {} is none; name the directory of the job files",
          harmless(path)));
    if (!is_directory) {
      if (const auto text = text_of_file(path))
        add_file(path, *text, add_set_of(std::filesystem::path{path}.parent_path()));
    } else if (add_directory(path, add_set_of(path)) == 0) {
      loaded.errors += harmless(path) + ": error: the directory has no .yaml, .yml or .json file; "
                                        "to delete the last job, use `troupe tasks delete`\n";
    } else {
      applied.push_back({path_as_typed(path), job_set_of_directory(path), sets.back()});
    }
  }

  /// Must come after all paths.
  void add_crontab(const std::string& path) {
    const auto text = text_of_file(path);
    if (!text) return;
    if (wish_.prune && wish_.job_set.empty() && is_piped_crontab(path))
      throw usage_error(formatted("--prune cannot tell one piped crontab from another, because all "
                                  "have the set {}; name the set with --job-set",
                                  job_set_of_crontab(path)));
    const auto name = path == "-" ? "stdin" : path;
    const auto first = loaded.jobs.size();
    load_crontab(name, *text, wish_.user_column, loaded);
    sets.push_back(wish_.job_set.empty() ? job_set_of_crontab(path) : wish_.job_set);
    assign_set(first, sets.back());
    if (!is_piped_crontab(path))
      applied.push_back({path_as_typed(path), job_set_of_crontab(path), sets.back()});
    crontab_jobs = std::span{loaded.jobs}.subspan(first);
    loaded.errors += missing_zone_error(crontab_jobs);
    // Several crontabs can share the set of a pipe, or one that `--job-set` names.
    if (wish_.job_set.empty() && !is_piped_crontab(path)) replaced_set = sets.back();
    if (loaded.jobs.size() == first && loaded.errors.empty())
      loaded.errors += harmless(name) + ": error: the crontab has no scheduled command; to delete "
                                        "the last job, use `troupe tasks delete`\n";
  }

  loaded_jobs loaded;
  std::vector<std::string> sets;
  std::vector<applied_path> applied;
  std::span<sourced_job> crontab_jobs;
  std::string replaced_set;  ///< The set of the crontab, if only that file has it.

private:
  std::string add_set_of(const std::filesystem::path& directory) {
    return sets.emplace_back(wish_.job_set.empty() ? job_set_of_directory(directory)
                                                   : wish_.job_set);
  }

  std::optional<std::string> text_of_file(const std::string& path) {
    auto text = read_job_input(path);
    if (text) return std::move(*text);
    loaded.errors += formatted("troupe: {}\n", harmless(text.error().message));
    return std::nullopt;
  }

  void assign_set(std::size_t first, const std::string& set) {
    for (auto i = first; i < loaded.jobs.size(); ++i)
      loaded.jobs[i].job.job_set = set;
  }

  void add_file(const std::string& path, const std::string& text, const std::string& set) {
    const auto first = loaded.jobs.size();
    load_job_file(path == "-" ? "stdin" : path, text, loaded);
    assign_set(first, set);
  }

  /// Skips hidden names and links to directories. Returns the number of job files.
  std::size_t add_directory(const std::filesystem::path& directory, const std::string& set) {
    const std::set<std::filesystem::directory_entry> entries(
        std::filesystem::directory_iterator{directory}, std::filesystem::directory_iterator{});
    std::size_t files = 0;
    for (const auto& entry : entries) {
      const auto name = entry.path().filename().string();
      const auto extension = entry.path().extension().string();
      const auto is = [&](const char* end) {
        return scheduler::equal_ignoring_case(extension, end);
      };
      if (name.starts_with('.')) continue;
      if (entry.is_directory()) {
        if (!entry.is_symlink()) files += add_directory(entry.path(), set + "/" + name);
      } else if (is(".yaml") || is(".yml") || is(".json")) {
        ++files;
        const auto path = entry.path().string();
        if (const auto text = text_of_file(path)) add_file(path, *text, set);
      }
    }
    return files;
  }

  const task_wish& wish_;
};

/// Reads the server's jobs that have a file or belong to one of the sets. Reads all jobs if
/// one is to be pruned, because any of them may refer to it.
std::map<std::string, scheduler::job_definition>
affected_jobs(const job_collector& files, const std::vector<tasks::job_facts>& rows,
              const task_wish& wish, task_door& door) {
  std::set<std::string> names;
  for (const auto& source : files.loaded.jobs)
    names.insert(source.job.name);
  const auto is_orphan = [&](const tasks::job_facts& row) {
    const auto covers = [&](const std::string& set) { return job_set_covers(set, row.job_set); };
    return !names.contains(row.job) && std::ranges::any_of(files.sets, covers);
  };
  const bool needs_all =
      (wish.prune || !files.replaced_set.empty()) && std::ranges::any_of(rows, is_orphan);
  std::vector<std::string> affected;
  for (const auto& row : rows)
    if (!row.quarantined && (needs_all || names.contains(row.job) || is_orphan(row)))
      affected.push_back(row.job);
  const auto definitions = door.definitions(wish.mount, affected);
  std::map<std::string, scheduler::job_definition> stored;
  for (std::size_t i = 0; i < affected.size(); ++i)
    if (auto job = scheduler::decode_job(definitions[i]))
      stored.emplace(affected[i], std::move(*job));
  return stored;
}

/// Returns a line for each definition that the server would refuse.
std::string server_refusals(const apply_plan& plan, const task_wish& wish, task_door& door) {
  std::vector<const sourced_job*> sources;
  std::vector<encoded_call> checks;
  std::set<std::string> defined;
  for (const auto& change : plan.changes) {
    if (change.source == nullptr) continue;
    auto pending = referenced_jobs(change.source->job);
    std::erase_if(pending, [&](const std::string& name) { return !defined.contains(name); });
    sources.push_back(change.source);
    checks.push_back(task_door::check_call(wish.mount, job_bytes(change.source->job), pending));
    defined.insert(change.job);
  }
  const auto outcomes = door.send_all(checks);
  std::string errors;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    try {
      if (!outcomes[i]) task_door::throw_error(outcomes[i].error(), wish.mount);
    } catch (const call_refused& refusal) {
      errors += sources[i]->error(refusal.what());
    }
  }
  return errors;
}

/// Returns a line for each pruned job with a follower that the plan could not take into account,
/// because the caller may not read it.
std::string hidden_follower_errors(const apply_plan& plan,
                                   const std::vector<tasks::job_facts>& listed) {
  std::string errors;
  for (const auto& job : listed) {
    if (job.hidden_followers == 0) continue;
    const auto change = std::ranges::find(plan.changes, job.job, &job_change::job);
    if (change != plan.changes.end() && change->action == job_change::kind::remove)
      errors += formatted(
          "troupe: --prune would delete the job {}, but another job, which you cannot read, "
          "follows it; restore its file, or have that job's `follows` changed first\n",
          job.job);
  }
  return errors;
}

std::string pruned_backlog_errors(const apply_plan& plan,
                                  const std::vector<tasks::job_facts>& listed) {
  std::string errors;
  for (const auto& job : listed) {
    const auto change = std::ranges::find(plan.changes, job.job, &job_change::job);
    if (change != plan.changes.end() && change->action == job_change::kind::remove)
      errors += backlog_loss_error(job);
  }
  return errors;
}

const char* action_word(job_change::kind action) {
  if (action == job_change::kind::create) return "create";
  if (action == job_change::kind::unschedule) return "unschedule";
  return action == job_change::kind::update ? "update" : "delete";
}

std::string plan_text(const apply_plan& plan) {
  std::string text;
  for (const auto& change : plan.changes) {
    text += action_word(change.action) + (" " + change.job);
    if (change.source != nullptr) text += " from " + harmless(change.source->place());
    if (change.action == job_change::kind::unschedule)
      text += ": its running command finishes, and the next apply deletes the job";
    if (!change.paused_like.empty())
      text += formatted(": paused, because it replaces the paused job {}", change.paused_like);
    text += '\n';
    for (const auto& line : change.differences)
      text += formatted("  {}\n", harmless(line));
  }
  return text;
}

std::string plan_summary(const apply_plan& plan, bool dry_run) {
  const auto count = [&](job_change::kind action) {
    return std::to_string(std::ranges::count(plan.changes, action, &job_change::action));
  };
  const auto unscheduled = count(job_change::kind::unschedule);
  return formatted(
      "{}{}{}{}{}{}{}{} unchanged{}", count(job_change::kind::create),
      dry_run ? " to create, " : " created, ", count(job_change::kind::update),
      dry_run ? " to update, " : " updated, ", count(job_change::kind::remove),
      dry_run ? " to delete, " : " deleted, ",
      unscheduled == "0" ? "" : unscheduled + (dry_run ? " to unschedule, " : " unscheduled, "),
      plan.unchanged.size(), dry_run ? "; this dry run changed nothing\n" : "\n");
}

json_value plan_json(const apply_plan& plan, bool dry_run) {
  auto changes = json_value::array(), unchanged = json_value::array();
  for (const auto& change : plan.changes) {
    json_value object{{"action", action_word(change.action)}, {"job", change.job}};
    if (change.source != nullptr) {
      object["file"] = change.source->file;
      object["line"] = change.source->line;
      object["job_set"] = change.source->job.job_set;
      object["differences"] = change.differences;
      if (!change.paused_like.empty()) object["paused"] = true;
    }
    changes.push_back(std::move(object));
  }
  for (const auto* const source : plan.unchanged)
    unchanged.push_back(source->job.name);
  return {{"dry_run", dry_run}, {"changes", changes}, {"unchanged", unchanged}};
}

/// Returns one YAML document for each job, and `comment` as a YAML comment.
std::string as_job_files(const std::vector<sourced_job>& jobs, const std::string& comment) {
  std::string text;
  for (const auto& source : jobs) {
    auto shown = show_job(job_bytes(source.job), key_style::standard);
    shown.erase("job_set");
    text += formatted("---\n# {}\n{}\n", harmless(source.place()), yaml_of(shown));
  }
  text += '\n';
  for (const char c : comment) {
    if (text.ends_with('\n')) text += "# ";
    text += c;
  }
  return text;
}

/// As under cron, a command finishes although its line is gone.
void spare_running_commands(apply_plan& plan, const std::string& crontab_set,
                            const std::map<std::string, scheduler::job_definition>& stored,
                            const task_wish& wish, task_door& door) {
  for (auto& change : plan.changes)
    if (change.action == job_change::kind::remove && stored.at(change.job).job_set == crontab_set &&
        is_job_executing(change.job, wish.mount, door))
      change.action = job_change::kind::unschedule;
}

int refuse_apply(const std::string& errors, int code, workplace& at) {
  at.err << errors << "troupe: no job was changed\n";
  return code;
}

/// The job of an edited line must not keep running beside its successor.
std::string leftover_line_errors(const apply_plan& plan, const std::string& crontab_set,
                                 const std::map<std::string, scheduler::job_definition>& stored) {
  for (const auto& name : plan.orphans)
    if (stored.at(name).job_set == crontab_set)
      return harmless(formatted("troupe: the set {} has the job {}, which this crontab lacks; pass "
                                "`--job-set {} --prune` to replace that set's jobs, or name "
                                "another set to keep them",
                                crontab_set, name, crontab_set)) +
             '\n';
  return {};
}

/// With `--job-set`, the user has chosen the set, so likely copies only cause a warning.
std::string check_copies(const job_collector& files, const apply_plan& plan,
                         const std::vector<tasks::job_facts>& listed, const task_wish& wish,
                         workplace& at) {
  for (const auto& path : files.applied) {
    const auto message = likely_copies_message(path, files.sets, plan, listed);
    if (message.empty()) continue;
    if (wish.job_set.empty()) return formatted("troupe: {}\n", message);
    at.err << "troupe: warning: " << message << '\n';
  }
  return {};
}

void warn_of_plan(const apply_plan& plan, const std::string& mount, task_door& door,
                  workplace& at) {
  std::vector<scheduler::job_definition> changed;
  for (const auto& change : plan.changes) {
    if (change.source == nullptr) continue;
    changed.push_back(change.source->job);
    for (const auto& warning : job_warnings(change.source->job))
      at.err << harmless(formatted("{}: warning: {}", change.source->place(warning), warning))
             << '\n';
  }
  warn_of_missing_workers(changed, mount, door, at);
  for (const auto& name : plan.orphans)
    at.err << "troupe: the job " << name << " is no longer in the files; --prune deletes it\n";
}

}  // namespace

int apply_jobs(const task_wish& wish, task_door& door, workplace& at) {
  if (wish.paths.empty() && wish.crontab.empty())
    throw usage_error(
        formatted("name a directory or job files, or pass --crontab FILE\n{}", job_file_sample));
  if (at.in_shell && (wish.crontab == "-" || std::ranges::count(wish.paths, "-") > 0))
    throw usage_error("the shell reads its commands from stdin; name a FILE instead of -");
  job_collector files{wish};
  try {
    for (const auto& path : wish.paths)
      files.add_path(path);
    if (!wish.crontab.empty()) files.add_crontab(wish.crontab);
  } catch (const std::filesystem::filesystem_error& error) {
    files.loaded.errors +=
        formatted("troupe: {} cannot be read: {}; check the path and its permissions\n",
                  harmless(error.path1().string()), error.code().message());
  }
  const auto& jobs = files.loaded.jobs;
  at.err << files.loaded.warnings;
  if (jobs.empty() && wish.crontab.empty() && !files.loaded.errors.empty())
    files.loaded.errors += std::string{job_file_sample} + '\n';
  const auto lines = files.crontab_jobs;
  if (!lines.empty() && files.loaded.errors.empty()) name_imported_jobs(lines, wish, door, at);
  if (const auto errors = files.loaded.errors + duplicate_job_errors(jobs); !errors.empty())
    return refuse_apply(errors, exit_usage, at);

  const auto listed = all_jobs(wish.mount, door);
  const auto stored = affected_jobs(files, listed, wish, door);
  auto plan = plan_apply(jobs, stored, files.sets, wish.prune, files.replaced_set);
  plan.errors += hidden_follower_errors(plan, listed);
  if (!lines.empty()) plan.errors += leftover_line_errors(plan, files.sets.back(), stored);
  if (plan.errors.empty()) plan.errors = check_copies(files, plan, listed, wish, at);
  if (!plan.errors.empty()) return refuse_apply(plan.errors, exit_usage, at);
  if (const auto errors = server_refusals(plan, wish, door); !errors.empty())
    return refuse_apply(errors, exit_refused, at);
  // A single file says nothing about the other files of its directory.
  if (!std::ranges::all_of(wish.paths, [](const std::string& path) {
        std::error_code missing;
        return std::filesystem::is_directory(path, missing);
      }))
    plan.orphans.clear();
  warn_of_plan(plan, wish.mount, door, at);
  carry_over_pauses(plan, listed);
  for (const auto& job : listed)
    if (job.by_program && std::ranges::count(plan.changes, job.job, &job_change::job) > 0)
      at.err << takeover_warning(job.job);
  if (!lines.empty()) spare_running_commands(plan, files.sets.back(), stored, wish, door);
  if (const auto errors = pruned_backlog_errors(plan, listed); !errors.empty() && !wish.force)
    return refuse_apply(errors, exit_refused, at);

  const auto json = json_line(plan_json(plan, wish.dry_run));
  const auto summary = plan_summary(plan, wish.dry_run);
  if (wish.dry_run && !wish.crontab.empty()) {
    at.show.record(json, as_job_files(jobs, plan_text(plan) + summary));
    return exit_ok;
  }
  const std::string heading = wish.dry_run || plan.changes.empty()
                                  ? ""
                                  : "applying this plan; a summary follows when it is complete:\n";
  at.show.record("", heading + plan_text(plan));
  if (!wish.dry_run) execute_plan(plan, stored, wish, door, at);
  at.show.record(json, summary);
  return exit_ok;
}

void show_revision(const std::string& job, std::int64_t revision, workplace& at) {
  const auto number = std::to_string(revision);
  const auto sentence = formatted("job {} is defined as revision {}", job, number);
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  at.show.record(R"({"revision":)" + number + '}',
                 (is_terminal ? harmless(sentence) : number) + '\n');
  if (!is_terminal) tell_terminal(at, sentence);
}

}  // namespace troupe::cli
