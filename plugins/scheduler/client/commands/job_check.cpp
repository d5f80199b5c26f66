#include "client/commands/job_check.hpp"

#include <map>
#include <ostream>

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/apply_plan.hpp"
#include "client/commands/crontab.hpp"
#include "client/commands/json_output.hpp"
#include "codec/job_codec.hpp"
#include "core/cron/portable_schedule.hpp"
#include "core/runs/run_limits.hpp"
#include "zones/zone_files.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t fire_times_shown = 5;

struct fire_time {
  std::string utc, local;
};

struct schedule_preview {
  std::vector<fire_time> times;
  std::vector<std::string> warnings;
  std::string zone;      ///< Empty for UTC.
  bool is_over = false;  ///< The job has a schedule, but no further fire time.
};

/// The number of items is unknown until a run produces them, so the job itself is valid.
std::vector<std::string> size_warnings(const scheduler::job_definition& job) {
  auto tasks = scheduler::tasks_at_first(job);
  std::map<std::string, std::size_t> items_by_source;
  for (const auto& task : job.tasks) {
    if (task.each_of.empty()) continue;
    tasks += task.most_items;
    items_by_source[task.each_of] += task.most_items;
  }
  std::vector<std::string> warnings;
  const auto warn = [&](const std::string& subject, std::size_t count, std::size_t limit) {
    if (count <= limit) return;
    warnings.push_back(
        formatted("max_items allows {} tasks {}, but the limit is {}; a task that produces too "
                  "many items fails, so produce fewer and lower max_items",
                  count, subject, limit));
  };
  warn("in one run", tasks, scheduler::most_tasks_of_run);
  for (const auto& [source, count] : items_by_source)
    warn("from the items of " + source, count, scheduler::most_made);
  return warnings;
}

/// Returns the warnings that do not concern the fire times.
std::vector<std::string> task_warnings(const scheduler::job_definition& job) {
  auto warnings = size_warnings(job);
  return warnings;
}

result<schedule_preview> preview_schedule(const scheduler::job_definition& job) {
  schedule_preview preview{{}, task_warnings(job), job.zone};
  auto text = job.schedule;
  if (auto error = scheduler::move_zone_prefix(text, preview.zone)) return *error;
  const auto zone =
      preview.zone.empty() ? scheduler::time_zone{} : scheduler::read_zone(preview.zone);
  if (!zone) return zone.error();
  if (text.empty()) return preview;
  text = scheduler::portable_schedule(std::move(text));
  auto schedule = scheduler::parse_schedule(text, *zone, job.repeat_dst);
  if (!schedule) return schedule.error();
  schedule->skipped = {*zone, job.skip_dates};
  const auto now = wall_clock_ms();
  preview.is_over = !next_after(*schedule, now);
  for (auto at = next_after(*schedule, now); at && preview.times.size() < fire_times_shown;
       at = next_after(*schedule, *at)) {
    auto local = utc_text(*at + std::int64_t{1000} * zone->at(*at / 1000).offset);
    std::replace(local.begin(), local.end(), 'T', ' ');
    std::erase(local, 'Z');
    preview.times.push_back({utc_text(*at), local});
  }
  return preview;
}

std::string preview_text(const schedule_preview& preview) {
  std::string text = preview.times.empty() ? "" : "next fire times:\n";
  if (preview.is_over) text = "the schedule has no further fire time\n";
  for (const auto& time : preview.times)
    text += formatted("  {}{}\n", time.utc,
                      preview.zone.empty() ? "" : formatted("  {} {}", time.local, preview.zone));
  for (const auto& warning : preview.warnings)
    text += formatted("warning: {}\n", warning);
  return text;
}

void print_job(const std::string& name, const scheduler::job_definition& job,
               const schedule_preview& preview, printer& show) {
  auto text = formatted("{}: ok, job {} with {}{}", name, job.name, job.tasks.size(),
                        job.tasks.size() == 1 ? " task\n" : " tasks\n");
  if (job.schedule.empty())
    text += formatted(
        "the job has no schedule; once it is defined, `troupe tasks run {}` starts a run\n",
        job.name);
  json_value object{{"file", name},
                    {"job", job.name},
                    {"tasks", job.tasks.size()},
                    {"next_fire_times", json_value::array()},
                    {"warnings", preview.warnings}};
  for (const auto& time : preview.times)
    object["next_fire_times"].push_back(time.utc);
  show.record(json_line(object), text + preview_text(preview));
}

int check_crontab(const std::string& name, const std::string& text, standalone_workplace& at) {
  loaded_jobs loaded;
  load_crontab(name, text, false, loaded);
  loaded.errors += missing_zone_error(loaded.jobs);
  at.err << loaded.warnings << loaded.errors;
  if (!loaded.errors.empty()) {
    at.err << "troupe: " << harmless(name) << " was read as a crontab\n";
    return exit_usage;
  }
  json_value object{{"file", name}, {"format", "crontab"}, {"jobs", json_value::array()}};
  for (const auto& source : loaded.jobs)
    object["jobs"].push_back(source.job.name);
  at.show.record(json_line(object), formatted("{}: ok, crontab with {}{}\n`troupe tasks apply "
                                              "--crontab {} --dry-run` shows it as job files\n",
                                              name, loaded.jobs.size(),
                                              loaded.jobs.size() == 1 ? " job" : " jobs", name));
  return exit_ok;
}

}  // namespace

std::optional<int> check_job_file(const std::string& name, const std::string& text,
                                  standalone_workplace& at) {
  if (const auto error = foreign_file_error(name, text)) {
    at.err << *error << job_file_sample << '\n';
    return exit_usage;
  }
  if (looks_like_crontab(text)) return check_crontab(name, text, at);
  if (!looks_like_job_file(text)) return std::nullopt;
  loaded_jobs loaded;
  load_job_file(name, text, loaded);
  loaded.errors += duplicate_job_errors(loaded.jobs);
  if (!loaded.errors.empty()) {
    at.err << loaded.errors;
    return exit_usage;
  }
  for (const auto& source : loaded.jobs)
    print_job(name, source.job, *preview_schedule(source.job), at.show);
  return exit_ok;
}

std::vector<std::string> job_warnings(const scheduler::job_definition& job) {
  const auto preview = preview_schedule(job);
  return preview ? preview->warnings : std::vector<std::string>{preview.error().message};
}

std::string describe_schedule(const std::string& encoded_job) {
  const auto job = scheduler::decode_job(encoded_job);
  if (!job) return {};
  if (job->schedule.empty()) return preview_text({{}, task_warnings(*job), {}});
  const auto preview = preview_schedule(*job);
  if (preview) return preview_text(*preview);
  return formatted("warning: this machine cannot compute the fire times: {}\n",
                   harmless(preview.error().message));
}

}  // namespace troupe::cli
