#include "client/commands/foreign_formats.hpp"

#include <algorithm>
#include <span>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

namespace troupe::cli {
namespace {

struct foreign_key {
  std::string_view key, advice;
};

constexpr foreign_key kubernetes_keys[] = {
    {"metadata", "the job's `name`"},
    {"schedule", "the job's `schedule`, with the same value"},
    {"timeZone", "the job's `timezone`"},
    {"concurrencyPolicy", "the job's `overlap`: allow, forbid or replace"},
    {"startingDeadlineSeconds", "the job's `start_deadline`, with a unit, such as 200s"},
    {"suspend", "`troupe tasks pause JOB`"},
    {"successfulJobsHistoryLimit", "the job's `history_days`, which counts days"},
    {"failedJobsHistoryLimit", "the job's `history_days`, which counts days"},
    {"backoffLimit", "a task's `max_attempts`, which includes the first attempt, so add 1"},
    {"activeDeadlineSeconds", "a task's `total_timeout`, with a unit, such as 600s"},
    {"completions", "a task's `shards`"},
    {"parallelism", "a task's `pool`, with `troupe tasks pool NAME --limit N`"},
    {"nodeSelector", "a task's `labels`"},
    {"containers", "the job's `tasks`; a worker runs each `command` in a shell"},
    {"image", "a task's `command`, such as `docker run --rm IMAGE`"},
    {"args", "a task's `command`, as one text"},
    {"env", "a task's `env`, as NAME: VALUE"},
    {"restartPolicy", "a task's `max_attempts`"},
};

constexpr foreign_key systemd_keys[] = {
    {"OnCalendar", "the job's `schedule` in cron's form: `*-*-* 03:00` is \"0 3 * * *\""},
    {"OnUnitActiveSec", "the job's `schedule`, such as \"@every 15m\""},
    {"OnUnitInactiveSec", "the job's `schedule`, such as \"@every 15m\", and `overlap: forbid`"},
    {"Persistent", "the job's `misfire`: fire_once, the default, for true, and skip for false"},
    {"RandomizedDelaySec", "the job's `jitter`, with a unit, such as 5m"},
    {"Unit", "a task's `command`, from the ExecStart of that service"},
    {"ExecStart", "a task's `command`"},
    {"Environment", "a task's `env`, as NAME: VALUE"},
    {"WorkingDirectory", "`cd DIRECTORY &&` at the start of a task's `command`"},
    {"TimeoutStartSec", "a task's `timeout`, with a unit, such as 10m"},
    {"Restart", "a task's `max_attempts`"},
    {"RestartSec", "a task's `backoff`, with a unit, such as 10s"},
    {"OnFailure", "the job's `on_failure`"},
};

/// Works on the text, because a template of Helm and a unit of systemd are not YAML.
class foreign_file {
public:
  explicit foreign_file(std::string_view text) {
    std::string_view previous;
    for (const auto line : split(text, "\r\n")) {
      auto words = split(line, " \t\"'{},:=");
      std::erase(words, std::string_view{});
      if (words.empty() || words.front().starts_with('#')) continue;
      for (const auto word : words) {
        if (previous == "kind") kinds_.insert(word);
        words_.insert(previous = word);
      }
    }
  }

  [[nodiscard]] bool has_word(std::string_view word) const { return words_.contains(word); }
  [[nodiscard]] bool has_kind(std::string_view kind) const { return kinds_.contains(kind); }

  [[nodiscard]] std::string error(const std::string& name, const std::string& format,
                                  std::span<const foreign_key> keys) const {
    table_rows rows;
    for (const auto& [key, advice] : keys)
      if (has_word(key)) rows.push_back({"", std::string{key}, std::string{advice}});
    return formatted("{}: error: this is {}, not a job file; {}{}", harmless(name), format,
                     rows.empty() ? "write a job file\n" : "for its settings, a job file has:\n",
                     aligned_table({}, rows));
  }

private:
  std::set<std::string_view> words_, kinds_;
};

}  // namespace

std::optional<std::string> foreign_format_error(const std::string& name, std::string_view text,
                                                const std::set<std::string>& keys) {
  // A command or an option may quote such a file.
  for (const char* const own : {"tasks", "jobs", "job", "troupe", "components"})
    if (keys.contains(own)) return std::nullopt;
  const foreign_file file{text};
  if (file.has_word("apiVersion") && file.has_kind("CronJob"))
    return file.error(name, "a Kubernetes CronJob", kubernetes_keys);
  if (file.has_word("apiVersion") && file.has_kind("Job"))
    return file.error(name, "a Kubernetes Job", kubernetes_keys);
  if (file.has_word("[Timer]")) return file.error(name, "a systemd timer", systemd_keys);
  if (file.has_word("[Service]")) return file.error(name, "a systemd service", systemd_keys);
  return std::nullopt;
}

std::string foreign_key_hint(std::string_view key) {
  const auto advice_in = [key](std::span<const foreign_key> keys) {
    const auto found = std::ranges::find(keys, key, &foreign_key::key);
    return found == keys.end() ? std::string{} : formatted("use {}", found->advice);
  };
  return advice_in(kubernetes_keys) + advice_in(systemd_keys);
}

}  // namespace troupe::cli
