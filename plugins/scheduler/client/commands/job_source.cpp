#include "client/commands/job_source.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <set>
#include <sstream>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "client/commands/codec/job_file.hpp"
#include "client/commands/crontab.hpp"
#include "client/commands/foreign_formats.hpp"
#include "codec/job_codec.hpp"
#include "codec/job_keys.hpp"
#include "core/cron/portable_schedule.hpp"
#include "core/runs/new_schedule.hpp"
#include "core/runs/unused_keys.hpp"
#include "zones/zone_files.hpp"

namespace troupe::cli {
namespace {

using scheduler::standard_key;

bool is_installed_program(const std::string& name) {
  const char* const own = std::getenv("PATH");
  const auto path = std::string{"/usr/bin:/bin:/usr/sbin:/sbin:"} + (own != nullptr ? own : "");
  return std::ranges::any_of(split(path, ":"), [&](std::string_view directory) {
    return ::access((std::filesystem::path{directory} / name).c_str(), X_OK) == 0;
  });
}

/// Samples each quarter of a year, because a zone such as Europe/London equals UTC in winter.
bool is_host_in_utc() {
  constexpr std::time_t quarter_s = 91 * 86'400;
  ::tzset();
  return std::ranges::all_of(std::initializer_list<int>{0, 1, 2, 3}, [](int quarter) {
    const std::time_t moment = std::time(nullptr) + quarter * quarter_s;
    std::tm local{};
    return ::localtime_r(&moment, &local) != nullptr && local.tm_gmtoff == 0;
  });
}

/// Falls back on the words that start lines when the text is not valid YAML.
std::set<std::string> top_level_keys(const std::string& text) {
  std::set<std::string> keys;
  config::report ignored;
  if (const auto tree =
          config::read_yaml(ignored.add_source({"", text}), ignored, job_file_limits)) {
    for (const auto& entry : (tree->items.empty() ? *tree : tree->items.front()).entries)
      keys.insert(entry.key.text);
    return keys;
  }
  std::istringstream lines{ignored.source_at(0).text};
  for (std::string line; std::getline(lines, line);)
    keys.insert(line.substr(0, line.find(':')));
  return keys;
}

/// Returns the line of the first key of `mapping` that the problem names, else that of `name`.
std::uint32_t line_of_named_key(const config::located_value& mapping, std::string_view structure,
                                std::string_view problem) {
  // The odd parts are quoted values, which may be spelled like a key.
  const auto parts = split(problem, "\"");
  for (std::size_t i = 0; i < parts.size(); i += 2)
    for (const auto word : split(parts[i], " `,;:.()"))
      for (const auto& entry : mapping.entries)
        if (word != "name" && word != "tasks" && word == standard_key(structure, entry.key.text))
          return entry.key.where.line;
  const auto* const name = mapping.find("name");
  return name != nullptr ? name->key.where.line : mapping.where.line;
}

/// The checks of a definition know no lines, but their messages name the task and the key.
std::uint32_t line_of_problem(const config::located_value& job, const std::string& problem) {
  if (const auto* const tasks = job.find("tasks")) {
    const auto& items = tasks->value.items;
    for (auto task = items.rbegin(); task != items.rend(); ++task) {
      const auto* const name = task->find("name");
      if (name == nullptr) continue;
      for (const std::string lead : {"the task \"", "are named \"", "task has the invalid name \""})
        if (problem.find(lead + name->value.text + '"') != std::string::npos)
          return line_of_named_key(*task, "Task", problem);
    }
  }
  return line_of_named_key(job, "Job", problem);
}

/// Gives the schedule its stored form. Returns why the scheduler would refuse the job, or nothing.
std::optional<std::string> normalize_and_check(scheduler::job_definition& job) {
  if (const auto checked = scheduler::check_new_job(job); !checked) return checked.error().message;
  if (const auto error = scheduler::move_zone_prefix(job.schedule, job.zone))
    return "schedule: " + error->message;
  job.schedule = scheduler::portable_schedule(std::move(job.schedule));
  if (auto error = scheduler::definition_size_error(job)) return error;
  const auto zone = job.zone.empty() ? scheduler::time_zone{} : scheduler::read_zone(job.zone);
  if (!zone) return "timezone: " + zone.error().message;
  if (job.schedule.empty()) return std::nullopt;
  const auto schedule = scheduler::parse_schedule(job.schedule, *zone, job.repeat_dst);
  if (!schedule) return "schedule: " + schedule.error().message;
  return std::nullopt;
}

/// Applies the rules for a new schedule, as the scheduler would. Returns why the job is refused.
std::optional<std::string> settle_schedule(scheduler::job_definition& job,
                                           const config::located_value& tree) {
  auto stored = job;
  if (scheduler::move_zone_prefix(stored.schedule, stored.zone)) return std::nullopt;
  if (auto problem = scheduler::problem_of_new_schedule(stored); !problem.empty()) return problem;
  if (job.repeat_dst || !scheduler::implies_repeat_dst(stored)) return std::nullopt;
  job.repeat_dst = true;
  const bool is_given = std::ranges::any_of(tree.entries, [](const config::located_entry& entry) {
    return scheduler::names_field(entry.key.text, "Job", "repeatDst");
  });
  if (!is_given) return std::nullopt;
  return "repeat_dst is false, but a minute or hour that starts with * also fires in a repeated "
         "hour; remove the key, or write ranges such as 0-23 in place of *";
}

void add_checked_job(sourced_job source, loaded_jobs& into) {
  auto problem = normalize_and_check(source.job);
  if (!problem) problem = settle_dependent_keys(source.job, source.tree);
  if (problem)
    into.errors += source.error(*problem);
  else
    into.jobs.push_back(std::move(source));
}

std::string crontab_messages(const std::string& name, const std::string& severity,
                             const std::vector<crontab::message>& messages) {
  std::string text;
  for (const auto& message : messages)
    text += harmless(formatted("{}:{}: {}: {}", name, message.line, severity, message.text)) + "\n";
  return text;
}

}  // namespace

std::string sourced_job::place(const std::string& problem) const {
  const bool has_key = !problem.empty() && tree.is_mapping();
  return file + ":" + std::to_string(has_key ? line_of_problem(tree, problem) : line);
}

std::string sourced_job::error(const std::string& problem) const {
  return harmless(formatted("{}: error: {}", place(problem), problem)) + "\n";
}

std::optional<std::string> settle_dependent_keys(scheduler::job_definition& job,
                                                 const config::located_value& tree) {
  if (auto problem = settle_schedule(job, tree)) return problem;
  const auto is_max_backoff = [](const config::located_entry& entry) {
    return scheduler::names_field(entry.key.text, "Task", "longestBackoffMs");
  };
  const auto* const tasks = tree.find("tasks");
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    const bool is_given = tasks != nullptr && i < tasks->value.items.size() &&
                          std::ranges::any_of(tasks->value.items[i].entries, is_max_backoff);
    if (!is_given) scheduler::raise_default_max_backoff(job.tasks[i].retry);
  }
  auto problem = scheduler::problem_of_unused_keys(job);
  if (problem.empty()) return std::nullopt;
  return problem;
}

result<std::string> read_job_input(const std::string& path) {
  const bool from_stdin = path == "-";
  std::ifstream file;
  if (!from_stdin) file.open(path, std::ios::binary);
  auto& input = from_stdin ? std::cin : file;
  std::string text, chunk(std::size_t{64} << 10U, '\0');
  // A byte order mark and one byte past the limit are enough for the reader to refuse the file.
  while (input && text.size() < job_file_limits.max_bytes + 4) {
    input.read(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    text.append(chunk, 0, static_cast<std::size_t>(input.gcount()));
  }
  if (!input.bad() && (from_stdin || file.is_open())) return text;
  const std::string reason = std::strerror(errno);
  return failure{formatted("{} cannot be read: {}; check the path and its permissions",
                           from_stdin ? "stdin" : path, reason)};
}

bool looks_like_job_file(const std::string& text) {
  const auto keys = top_level_keys(text);
  return !keys.contains("troupe") && !keys.contains("components") &&
         (keys.contains("tasks") || keys.contains("schedule") || keys.contains("name") ||
          keys.contains("jobs") || keys.contains("job"));
}

bool looks_like_crontab(const std::string& text) {
  if (!has_crontab_line(text)) return false;
  const auto keys = top_level_keys(text);
  return std::ranges::none_of(std::initializer_list<const char*>{"troupe", "components", "tasks",
                                                                 "schedule", "name", "jobs", "job"},
                              [&](const char* key) { return keys.contains(key); });
}

std::optional<std::string> foreign_file_error(const std::string& name, const std::string& text) {
  return foreign_format_error(name, text, top_level_keys(text));
}

void load_job_file(const std::string& name, const std::string& text, loaded_jobs& into) {
  auto file = read_job_file(name, text);
  for (auto& [bytes, tree] : file.jobs)
    add_checked_job({scheduler::decode_job(bytes).value_or(scheduler::job_definition{}), name,
                     line_of_problem(tree, {}), std::move(tree)},
                    into);
  if (const auto error = file.jobs.empty() ? foreign_file_error(name, text) : std::nullopt)
    into.errors += *error;
  else if (file.jobs.empty() && looks_like_crontab(text))
    into.errors += harmless(name) + ": error: this is a crontab; pass it with --crontab\n";
  else
    into.errors += file.errors;
}

void load_crontab(const std::string& name, const std::string& text, bool has_user_column,
                  loaded_jobs& into) {
  if (text.size() > job_file_limits.max_bytes) {
    into.errors += formatted("{}: error: the file is larger than {} bytes; split it\n",
                             harmless(name), job_file_limits.max_bytes);
    return;
  }
  std::error_code no_directory;
  const auto path = std::filesystem::absolute(name, no_directory).lexically_normal();
  auto table = parse_crontab(
      text, has_user_column || path == "/etc/crontab" || path.parent_path().filename() == "cron.d",
      is_installed_program);
  into.errors += crontab_messages(name, "error", table.errors);
  into.warnings += crontab_messages(name, "warning", table.warnings);
  for (auto& entry : table.entries)
    add_checked_job({std::move(entry.job), name, entry.line}, into);
}

std::string missing_zone_error(std::span<const sourced_job> lines) {
  const auto first =
      std::ranges::find_if(lines, [](const sourced_job& line) { return line.job.zone.empty(); });
  if (first == lines.end() || is_host_in_utc()) return {};
  return first->error("the line has no time zone, and this machine is not in UTC; write a line "
                      "such as CRON_TZ=Europe/Berlin, or CRON_TZ=UTC, above it");
}

}  // namespace troupe::cli
