#include "client/commands/task_names.hpp"

#include <algorithm>
#include <optional>
#include <set>

#include <troupe/base/text.hpp>
#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>
#include <troupe/commands/workplace.hpp>
#include <troupe/config/diagnostic.hpp>

#include "client/commands/date_range.hpp"
#include "client/commands/task_verbs.hpp"
#include "codec/job_codec.hpp"
#include "core/runs/names.hpp"
#include "zones/zone_files.hpp"

namespace troupe::cli {
namespace {

client::default_component default_scheduler() { return {"tasks", "recipe.scheduler", "/tasks"}; }

bool run_exists(const std::string& run, const std::string& job, const std::string& mount,
                task_door& door) {
  try {
    return door.call(tasks::describe_run{job, run, mount}).text.starts_with("run ");
  } catch (const call_refused&) {
    return false;  // The command's own call reports any other reason.
  }
}

/// A run that the scheduler refuses to describe, such as a quarantined one, may exist.
bool has_keyed_run(const std::string& key, const std::string& job, const std::string& mount,
                   task_door& door) try {
  return door.call(tasks::describe_run{job, scheduler::run_of_key(key), mount})
      .text.starts_with("run ");
} catch (const call_refused& refusal) {
  return refusal.kind != client::fault::no_node;
}

/// Ignores `skip_dates`, so that `explain` can name them as the reason for a missing run.
std::string run_of_date(const std::string& date, const scheduler::job_definition& job) {
  const auto zone = job.zone.empty() ? scheduler::time_zone{} : scheduler::read_zone(job.zone);
  if (!zone) throw usage_error(zone.error().message);
  std::vector<scheduler::instant> times;
  if (const auto when = scheduler::parse_schedule(job.schedule, *zone, job.repeat_dst))
    times =
        scheduler::oldest_within(*when, *range_start(date, *zone) - 1, *range_end(date, *zone), 2);
  if (times.size() == 1) return scheduler::run_of(times.front());
  throw call_refused(formatted(
      "there is no run with the key {}, and the job {}{} as `troupe tasks runs {}` lists it", date,
      job.name,
      times.empty()
          ? " has no fire time on that date; name the run"
          : formatted(" has several fire times on that date; name one, such as {}, or name the run",
                      utc_text(times.front())),
      job.name));
}

/// Whether the word has the form k-KEY, h-HASH or that of a fire time.
bool is_spelled_like_run(const std::string& word) {
  constexpr std::size_t hashed_name_size = 34;
  const bool is_hashed =
      word.starts_with("h-") && word.size() == hashed_name_size && is_lower_hex(word.substr(2));
  return is_hashed || word.starts_with("k-") || scheduler::due_of(word);
}

/// Returns the job's newest run that does not wait, or nothing if all runs wait.
std::optional<std::string> newest_started_run(const std::string& job, const std::string& mount,
                                              task_door& door) {
  tasks::list_runs request{.job = job, .limit = 1000, .mount = mount, .newest_first = true};
  do {
    const auto page = door.call(request);
    for (const auto& run : page.runs)
      if (run.waiting.empty()) return run.run;
    request.after = page.next;
  } while (!request.after.empty());
  return std::nullopt;
}

/// Returns the newest runs and the first ones of the backlog, under their keys if those are plain.
std::set<std::string> run_name_candidates(const std::string& job, const std::string& mount,
                                          task_door& door) {
  std::set<std::string> names;
  for (const bool in_backlog : {false, true}) {
    const auto page = door.call(tasks::list_runs{.job = job,
                                                 .limit = 1000,
                                                 .mount = mount,
                                                 .skip_history = true,
                                                 .newest_first = !in_backlog,
                                                 .backlog = in_backlog});
    for (const auto& run : page.runs)
      names.insert(!run.key.empty() && typed_word(run.key) == run.key ? "k-" + run.key : run.run);
  }
  return names;
}

/// `given` has no name, a job, or a job and a run.
std::set<std::string> name_candidates(const std::vector<std::string>& given,
                                      const std::string& mount, task_door& door) {
  if (given.size() == 1) return run_name_candidates(given[0], mount, door);
  std::set<std::string> names;
  if (given.empty()) {
    for (const auto& job : all_jobs(mount, door))
      names.insert(job.job);
    return names;
  }
  const auto run = is_spelled_like_run(given[1]) ? given[1] : scheduler::run_of_key(given[1]);
  for (const auto& task : door.call(tasks::describe_run{given[0], run, mount}).tasks)
    names.insert(task.task);
  return names;
}

}  // namespace

std::string typed_word(const std::string& word) {
  const auto is_plain = [](char c) {
    return scheduler::is_name({&c, 1}) || std::string_view{".@/:"}.find(c) != std::string::npos;
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return word;
  std::string text = "'";
  for (const char c : word)
    text += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return text + "'";
}

std::string scheduler_mount(const std::string& chosen, const std::vector<client::mount>& mounts) {
  if (chosen.starts_with('/')) return chosen;  // The server judges a path.
  const auto wanted = default_scheduler();
  if (client::find_mount(mounts, wanted, {}) || !mounts_of_type(mounts, wanted.type).empty())
    return choose_mount(mounts, wanted, chosen);
  if (chosen.empty()) return wanted.mount;
  throw usage_error(config::quoted(chosen) + " is not the path of a mount, such as /troupe/tasks");
}

std::string run_named(const std::string& word, const std::string& job_name,
                      const std::string& mount, task_door& door) {
  const auto time = read_utc(word);
  auto name = time ? scheduler::run_of(*time) : scheduler::resolve_run(word);
  auto of_key = scheduler::run_of_key(word);
  if (!scheduler::is_run(name)) {
    if (scheduler::is_key(word) && run_exists(of_key, job_name, mount, door)) return of_key;
    throw usage_error(
        formatted("{} names no run of the job; write a run's name, its time, such as "
                  "2026-11-22T05:00:00Z, or its key of up to 256 bytes as {}",
                  config::quoted(word),
                  scheduler::is_key(word) ? harmless(typed_word("k-" + word)) : "k-KEY"));
  }
  if (is_date_word(word)) {
    const auto definition = scheduler::decode_job(door.definition(mount, job_name));
    if (!definition || has_keyed_run(word, job_name, mount, door)) return of_key;
    return run_of_date(word, *definition);
  }
  if (!is_spelled_like_run(name)) return of_key;
  return !run_exists(name, job_name, mount, door) && run_exists(of_key, job_name, mount, door)
             ? of_key
             : name;
}

bool means_newest_run(const task_target& target, const std::string& mount, task_door& door) {
  return target.run == "latest" && !has_keyed_run(target.run, target.job, mount, door);
}

std::string newest_run_of(const std::string& job, const std::string& mount, task_door& door,
                          run_preference preference) {
  const auto described = door.call(tasks::describe_job{.job = job, .mount = mount});
  const auto summary = described.summary.value_or(tasks::job_facts{});
  const auto& runs = summary.runs;
  if (runs.empty() && summary.backlog)
    throw call_refused(formatted(
        "no run of the job {} has started; `troupe tasks runs {} --backlog` lists those that wait",
        job, job));
  if (runs.empty())
    throw call_refused(formatted("the job {} has no run; `troupe tasks explain {}` shows its "
                                 "state, and `troupe tasks run {}` starts one",
                                 job, job, job));
  if (preference == run_preference::none) return runs.front().run;
  const auto started =
      std::ranges::find_if(runs, [](const tasks::run_facts& run) { return run.waiting.empty(); });
  if (started != runs.end()) return started->run;
  constexpr std::size_t max_runs_described = 100;
  if (runs.size() < max_runs_described) return runs.front().run;
  return newest_started_run(job, mount, door).value_or(runs.front().run);
}

std::vector<std::string> complete_task_names(session& with,
                                             const std::vector<std::string>& given) try {
  const auto mount = client::find_mount(with.mounts(), default_scheduler(), {});
  if (!mount || given.size() > 2) return {};
  task_door door{with.native()};
  const auto names = name_candidates(given, *mount, door);
  return {names.begin(), names.end()};
} catch (const std::runtime_error&) {
  return {};  // A completion has no place for an error.
}

}  // namespace troupe::cli
