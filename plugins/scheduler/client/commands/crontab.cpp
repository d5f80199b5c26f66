#include "client/commands/crontab.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <troupe/base/text.hpp>

#include "client/commands/account_label.hpp"
#include "core/cron/cron_field.hpp"
#include "core/cron/schedule.hpp"
#include "core/cron/schedule_rules.hpp"

namespace troupe::cli {
namespace {

constexpr std::string_view crontab_blanks = " \t";

/// Returns all lines without their line ends and surrounding blanks. A comment is an empty line.
std::vector<std::string_view> crontab_lines(std::string_view text) {
  if (text.ends_with('\x1a')) text.remove_suffix(1);  // The end-of-file mark of DOS.
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    auto line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, text.size()));
    // Joined files have a byte order mark in the middle.
    line = trim_blanks(without_byte_order_mark(line));
    lines.push_back(line.starts_with('#') ? std::string_view{} : line);
  }
  return lines;
}

/// Removes the first word and the blanks after it from `text`, and returns the word.
std::string_view take_crontab_word(std::string_view& text) {
  const auto word = text.substr(0, text.find_first_of(crontab_blanks));
  text = trim_blanks(text.substr(word.size()));
  return word;
}

bool starts_with_schedule(std::string_view line) {
  if (line.starts_with('-')) line.remove_prefix(1);
  return line.find_first_of("0123456789*@") == 0;
}

/// Removes the schedule from the start of `line`, and returns it with single spaces.
std::string take_crontab_schedule(std::string_view& line) {
  if (line.starts_with('-')) line.remove_prefix(1);  // It only keeps cronie from logging the run.
  std::string schedule{take_crontab_word(line)};
  const int fields = !schedule.starts_with('@')                           ? 5
                     : scheduler::equal_ignoring_case(schedule, "@every") ? 2
                                                                          : 1;
  for (int i = 1; i < fields && !line.empty(); ++i)
    schedule.append(" ").append(take_crontab_word(line));
  return schedule;
}

/// These accounts are not also the names of programs, as `backup` and `mail` are.
bool runs_as_system_account(std::string_view line) {
  if (!starts_with_schedule(line)) return false;
  take_crontab_schedule(line);
  const auto word = take_crontab_word(line);
  return word == "root" || word == "www-data" || word == "nobody";
}

/// Some of these accounts are also programs, so they only cause a warning.
bool may_be_service_account(std::string_view word) {
  static const std::set<std::string_view> accounts{
      "admin",   "apache", "app",   "backup", "daemon",   "deploy", "ec2-user", "jenkins",
      "mongodb", "mysql",  "nginx", "oracle", "postgres", "redis",  "ubuntu"};
  return accounts.contains(word);
}

bool is_shell_word(std::string_view word) {
  static const std::set<std::string_view> words{
      "case", "cd",   "command", "eval",  "exec",  "exit",   "export",
      "for",  "hash", "if",      "read",  "set",   "source", "time",
      "trap", "type", "ulimit",  "umask", "unset", "until",  "while"};
  return words.contains(word);
}

bool is_identifier_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

bool is_account_name(std::string_view word) {
  return !word.empty() && is_identifier_character(word.front()) &&
         std::ranges::all_of(
             word, [](char c) { return is_identifier_character(c) || c == '-' || c == '.'; });
}

std::string_view without_matching_quotes(std::string_view text) {
  const bool is_quoted = text.size() >= 2 && text.front() == text.back() &&
                         (text.front() == '"' || text.front() == '\'');
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

/// The first `%` ends the command. The rest is its input, in which each `%` is a line break. `\%`
/// is a percent sign. Debian's cron also reads `\\` as one backslash in the command, and as two
/// unrelated ones in the input.
void split_at_percent(std::string_view text, scheduler::task_definition& task) {
  auto* into = &task.command;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text.substr(i, 2) == R"(\\)") {
      *into += '\\';
      if (into == &task.command) ++i;
    } else if (text[i] == '\\' && i + 1 < text.size()) {
      if (text[++i] != '%') *into += '\\';
      *into += text[i];
    } else if (text[i] != '%') {
      *into += text[i];
    } else if (std::exchange(into, &task.payload) == &task.payload) {
      task.payload += '\n';
    }
  }
  if (!task.payload.empty() && !task.payload.ends_with('\n')) task.payload += '\n';
}

std::string single_quoted_for_sh(std::string_view text) {
  std::string word = "'";
  for (const char c : text)
    word += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return word + "'";
}

/// "cd /srv && nice ./backup.sh --all" gives "backup".
std::string program_label(std::string_view command) {
  static const std::set<std::string_view> wrappers{"bash",   "env",     "exec", "nice", "php",
                                                   "python", "python3", "sh",   "sudo"};
  if (const auto next = command.find("&&"); command.starts_with("cd ") && next != command.npos)
    command = trim_blanks(command.substr(next + 2));
  while (!command.empty()) {
    auto word = take_crontab_word(command);
    if (word.starts_with('-') || word.find('=') != word.npos) continue;
    word.remove_prefix(word.rfind('/') + 1);
    word = word.substr(0, word.find('.'));
    std::string label;
    for (const char c : word.substr(0, 40))
      if (is_identifier_character(c) || (c == '-' && !label.empty())) label += c;
    if (!label.empty() && !wrappers.contains(label)) return label;
  }
  return "cron";
}

/// Jobs on servers have these names, so the result must never change.
std::string crontab_job_name(std::string_view command) {
  std::uint32_t hash = 2166136261U;  // FNV-1a
  for (const char c : command)
    hash = (hash ^ static_cast<unsigned char>(c)) * 16777619U;
  return program_label(command) + "-" + hex_number(hash, 8);
}

/// Returns the shortest time between two fire times, or 0 if there is only one. It does not depend
/// on today's date, so that an unchanged line stays an unchanged job.
scheduler::duration shortest_fire_interval(const scheduler::schedule& schedule) {
  constexpr scheduler::instant start_of_2024 = 1'704'067'200'000;
  constexpr int samples = 64;
  scheduler::duration shortest = 0;
  auto previous = scheduler::next_after(schedule, start_of_2024);
  for (int i = 0; previous && i < samples; ++i) {
    const auto next = scheduler::next_after(schedule, *previous);
    if (next && (shortest == 0 || *next - *previous < shortest)) shortest = *next - *previous;
    previous = next;
  }
  return std::min(shortest, scheduler::max_duration);
}

/// Reads lines in order, because a variable applies to the lines below it.
class crontab_reader {
public:
  crontab_reader(bool has_user_column, bool (*is_program)(const std::string&))
      : has_user_column_(has_user_column), is_program_(is_program) {
    pattern_.misfire.policy = scheduler::misfire_policy::skip;  // Like cron.
  }

  void read_line(std::string_view line) {
    ++line_;
    if (line.empty()) return;
    if (line.find("\xC2\xA0") != line.npos)
      warn("the line has a no-break space (U+00A0), which separates no words; type a space");
    if (starts_with_schedule(line)) return read_entry(line);
    const auto equals = line.find('=');
    const auto name = without_matching_quotes(trim_blanks(line.substr(0, equals)));
    if (equals != line.npos && !name.empty() && std::ranges::all_of(name, is_identifier_character))
      return read_variable(std::string{name},
                           without_matching_quotes(trim_blanks(line.substr(equals + 1))));
    fail(line.starts_with("export ")
             ? "a crontab has no `export`; write NAME=VALUE"
             : "the line is neither a job nor a variable; write five time fields and a command "
               "on one line, or NAME=VALUE, or start a comment with #");
  }

  crontab take() { return std::move(table_); }

private:
  void fail(std::string text) { table_.errors.push_back({line_, std::move(text)}); }
  void warn(std::string text) { table_.warnings.push_back({line_, std::move(text)}); }
  void warn_once(const std::string& text) {
    if (warned_.insert(text).second) warn(text);
  }

  void read_variable(const std::string& name, std::string_view value) {
    if (name == "CRON_TZ") {
      if (!value.empty() && !scheduler::is_zone_name(value))
        return fail("CRON_TZ is not the name of a time zone; write one such as Europe/Berlin, and "
                    "put a comment on a line of its own");
      pattern_.zone = value;
    } else if (name == "RANDOM_DELAY") {
      const auto minutes = parse_number<std::uint16_t>(value);
      if (!minutes) return fail("RANDOM_DELAY is not a number of minutes; write one such as 30");
      pattern_.spread = scheduler::duration{*minutes} * 60'000;
    } else if (name == "MAILTO") {
      if (!value.empty())
        fail("a job sends no mail; replace MAILTO with TROUPE_RECEIVER=NAME, which sends failures "
             "to that receiver, or delete it; `troupe tasks logs` shows the output");
    } else if (name == "TROUPE_RECEIVER") {
      pattern_.on_failure.receiver = value;
    } else if (name != "MAILFROM") {
      if (value.ends_with(' ') || value.ends_with('\t'))
        warn(name + " keeps its trailing blanks, which Debian's cron drops even inside quotes");
      pattern_.env[name] = value;
    }
  }

  void read_entry(std::string_view line) {
    const auto schedule = take_crontab_schedule(line);
    if (scheduler::equal_ignoring_case(schedule, "@reboot"))
      return fail("@reboot cannot be a job, because a job belongs to no machine; move this line to "
                  "another crontab, or write a systemd unit");
    const auto parsed = scheduler::parse_schedule(schedule, {}, false);
    if (!parsed) return fail(parsed.error().message);
    auto rest = line;
    const std::string first_word{take_crontab_word(rest)};
    if (!first_word.empty() && scheduler::cron::parse("* * * * " + first_word))
      return fail("the line has a sixth time field; write five (minute hour day month weekday), "
                  "or use a job file for seconds");
    if (has_user_column_) {
      if (!is_account_name(first_word) || rest.empty())
        return fail("the line needs a user and a command, because this is a system crontab; "
                    "write a user such as root after the schedule");
      labels_ = {account_label(first_word)};
      line = rest;
    } else if (may_be_user(first_word) && !rest.empty() && !rest.starts_with('-')) {
      warn_once(first_word + " is run as the command; if it is a user, pass --user-column");
    }
    add_job(schedule, shortest_fire_interval(*parsed), line);
  }

  [[nodiscard]] bool may_be_user(const std::string& word) const {
    return may_be_service_account(word) || (is_program_ != nullptr && is_account_name(word) &&
                                            !is_shell_word(word) && !is_program_(word));
  }

  [[nodiscard]] scheduler::task_definition task_for(std::string_view command) const {
    scheduler::task_definition task;
    task.name = "main";
    task.retry.most_attempts = 1;
    task.discards_result = true;
    task.cron_environment = true;
    task.needs.labels = labels_;
    split_at_percent(command, task);
    if (const auto shell = pattern_.env.find("SHELL");
        shell != pattern_.env.end() && !shell->second.empty() && shell->second != "/bin/sh")
      task.command = formatted("exec {} -c {}", single_quoted_for_sh(shell->second),
                               single_quoted_for_sh(task.command));
    return task;
  }

  void warn_of_differences(const scheduler::job_definition& job) {
    if (!job.tasks.front().payload.empty())
      warn("as in cron, % ends the command and starts its input; write \\% for a percent sign");
    warn_once(formatted("a command runs on any worker{}, with that worker's umask and limits, and "
                        "without /etc/environment; it runs again if its worker dies",
                        has_user_column_ ? " of its user" : ", as that worker's user"));
    warn_once("a command needs a free slot, and is skipped as a failed run if it gets none before "
              "it is due again; set `troupe worker --slots` to the number that can run at once");
  }

  void add_job(const std::string& schedule, scheduler::duration interval,
               std::string_view command) {
    if (command.empty() || command.starts_with('%') || command.starts_with('#'))
      return fail("the line has no command; write one after the schedule");
    auto job = pattern_;
    job.schedule = schedule;
    job.repeat_dst = !job.zone.empty() && scheduler::is_wildcard_schedule(schedule);
    job.tasks = {task_for(command)};
    // Cron never starts a burst of stale runs.
    job.tasks.front().limits.schedule_to_start = interval;
    warn_of_differences(job);
    job.name = crontab_job_name(command);
    if (const auto count = ++uses_of_name_[job.name]; count > 1)
      job.name += "-" + std::to_string(count);
    table_.entries.push_back({line_, std::move(job)});
  }

  const bool has_user_column_;
  bool (*const is_program_)(const std::string&);
  std::uint32_t line_ = 0;
  scheduler::job_definition pattern_;  ///< What the variables so far give to each job.
  std::vector<std::string> labels_;    ///< The label of the current line's user, if it has one.
  std::map<std::string, std::size_t> uses_of_name_;
  std::set<std::string> warned_;
  crontab table_;
};

}  // namespace

crontab parse_crontab(std::string_view text, bool has_user_column,
                      bool (*is_program)(const std::string& name)) {
  const auto lines = crontab_lines(text);
  // Only a comment may have other bytes than UTF-8, because jobs are stored as text.
  for (std::uint32_t i = 0; i < lines.size(); ++i)
    if (!decode_text(lines[i])) return {{}, {{i + 1, std::string{encoding_error::message}}}, {}};
  crontab_reader reader{has_user_column || std::ranges::any_of(lines, runs_as_system_account),
                        is_program};
  for (const auto line : lines)
    reader.read_line(line);
  return reader.take();
}

bool has_crontab_line(std::string_view text) {
  return std::ranges::any_of(crontab_lines(text), [](std::string_view line) {
    if (!starts_with_schedule(line)) return false;
    // This rules out `1: a b c d e` in YAML, and `4lw.commands.whitelist=...` in a zoo.cfg.
    const auto schedule = take_crontab_schedule(line);
    return !line.empty() && schedule.find_first_of(":=") == std::string::npos;
  });
}

}  // namespace troupe::cli
