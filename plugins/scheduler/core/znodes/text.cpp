#include "core/znodes/text.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <span>

#include <troupe/base/text.hpp>

#include "core/assignment/job_filter.hpp"
#include "core/assignment/worker_kind.hpp"
#include "core/znodes/text_fields.hpp"

namespace scheduler {

namespace {

using troupe::failure;

constexpr std::array<std::string_view, 4> report_states = {"running", "succeeded", "failed",
                                                           "cancelled"};

std::string field(std::string_view key, std::string_view value) {
  return troupe::formatted("{}: {}\n", key, value);
}
std::string field(std::string_view key, std::integral auto value) {
  return field(key, std::to_string(value));
}

/// Omits the line of an empty value.
std::string optional_field(std::string_view key, std::string_view value) {
  return value.empty() ? std::string{} : field(key, value);
}

/// Omits empty words at the front, such as that of `--label ""`.
std::string comma_separated(const std::vector<std::string>& words) {
  const auto first = std::ranges::find_if(words, [](const auto& word) { return !word.empty(); });
  return troupe::joined(std::span{first, words.end()}, ",");
}

/// Reads entries of the form NAME=VALUE, each of which ends with a zero byte.
bool read_env_entries(std::string_view bytes, variables& to) {
  while (!bytes.empty()) {
    const auto end = bytes.find('\0');
    const auto equals = bytes.find('=');
    if (end == bytes.npos || equals > end) return false;
    to.emplace(bytes.substr(0, equals), bytes.substr(equals + 1, end - equals - 1));
    bytes.remove_prefix(end + 1);
  }
  return true;
}

/// Values are lines: what would end one becomes a blank.
std::string in_one_line(std::string text) {
  for (auto& c : text)
    if (c == '\n' || c == '\r') c = ' ';
  return text;
}

failure not_a_number(std::string_view what) {
  return {troupe::formatted(
      "a numeric field of this {} is not a whole number or is out of range; correct it", what)};
}

bool take(std::string_view& from, std::uint64_t bytes, std::string& to) {
  if (from.size() < bytes) return false;
  to = from.substr(0, static_cast<std::size_t>(bytes));
  from.remove_prefix(static_cast<std::size_t>(bytes));
  return true;
}

failure invalid_field(const text_fields& fields, std::string_view key, std::string_view expected) {
  return {troupe::formatted("the field {} is \"{}\"; write {}", key, fields.text(key).substr(0, 40),
                            expected)};
}

constexpr std::string_view resource_prefix = "resource-";
constexpr std::string_view takeover_hash_key = "takeover-hash";

bool is_resource_key(std::string_view key) {
  return same_key(key.substr(0, resource_prefix.size()), resource_prefix);
}

bool is_worker_key(std::string_view key) {
  return same_key(key, "slots") || same_key(key, "load") || same_key(key, "labels") ||
         same_key(key, "draining") || same_key(key, "jobs") || same_key(key, "features") ||
         same_key(key, "hung") || same_key(key, "hung-slots") || same_key(key, takeover_hash_key) ||
         is_resource_key(key);
}

/// Returns the fields of a worker record with LF line ends. The record has no body, so a known
/// field after an empty line still counts.
std::string worker_lines(std::string_view text) {
  std::string lines;
  bool after_empty_line = false;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, text.size()));
    const auto field = text_fields::parse(line);
    if (field && field->all().empty())
      after_empty_line = !lines.empty();
    else if (!after_empty_line || (field && is_worker_key(field->all().front().first)))
      lines += std::string{line} + "\n";
  }
  return lines;
}

/// Returns a failure if two lines give different values for one setting of a worker.
std::optional<failure> find_conflict(const text_fields& fields) {
  for (const auto& [key, value] : fields.all())
    if (is_worker_key(key) && !is_resource_key(key) && fields.text(key) != value)
      return failure{troupe::formatted("the field {} has two values; remove one of them", key)};
  return std::nullopt;
}

/// Resource names are case-sensitive, as in job definitions.
troupe::result<resources> read_resources(const text_fields& fields) {
  resources capacity;
  for (const auto& [key, value] : fields.all()) {
    if (!is_resource_key(key)) continue;
    const auto amount = value.empty() ? 0 : troupe::parse_number<std::int64_t>(value).value_or(-1);
    if (amount < 0 || amount > (std::int64_t{1} << 50)) {
      return failure{troupe::formatted(
          "\"{}\" is not a valid amount of a resource; write a whole number from 0 to 2^50",
          value.substr(0, 40))};
    }
    if (capacity.emplace(key.substr(resource_prefix.size()), amount).first->second != amount)
      return failure{troupe::formatted("the field {} has two values; remove one of them", key)};
  }
  return capacity;
}

bool is_entry_name(std::string_view text) {
  constexpr std::size_t max_bytes = 256;
  return !text.empty() && text.size() <= max_bytes && std::ranges::all_of(text, [](char c) {
    return c == '.' || c == '~' || is_name({&c, 1});
  });
}

/// These fields only inform, so an invalid value is skipped, and the worker still gets tasks.
void read_hung_handlers(const text_fields& fields, worker_record& to) {
  for (const auto name : split_list(fields.text("hung")))
    if (is_entry_name(name) && to.hung.size() < max_hung_names) to.hung.emplace_back(name);
  if (!fields.number("hung-slots", to.hung_slots)) to.hung_slots = 0;
  to.hung_slots = std::max(to.hung_slots, static_cast<std::uint32_t>(to.hung.size()));
}

}  // namespace

std::string write_assignment(const assignment_text& what) {
  std::string env;
  for (const auto& [name, value] : what.env)
    env.append(name).append("=").append(value).push_back('\0');
  constexpr std::size_t usual_field_bytes = 384;
  std::string text;
  text.reserve(usual_field_bytes + what.payload.size() + what.item.size() + env.size());
  const auto add = [&text](std::string_view key, std::string_view value) {
    text.append(key).append(": ").append(value).push_back('\n');
  };
  add("job", what.task.job);
  add("run", what.task.run);
  add("task", what.task.task);
  add("attempt", std::to_string(what.attempt));
  add("fence", std::to_string(what.fence));
  add("state", what.cancelled ? "cancelled" : "assigned");
  add("schedule-to-start-ms", std::to_string(what.limits.schedule_to_start));
  add("start-to-close-ms", std::to_string(what.limits.start_to_close));
  add("schedule-to-close-ms", std::to_string(what.limits.schedule_to_close));
  add("heartbeat-ms", std::to_string(what.limits.heartbeat));
  add("payload-bytes", std::to_string(what.payload.size()));
  add("item-bytes", std::to_string(what.item.size()));
  if (!env.empty()) add("env-bytes", std::to_string(env.size()));
  if (const auto secrets = comma_separated(what.secrets); !secrets.empty()) add("secrets", secrets);
  if (!what.fire_time.empty()) add("fire-time", what.fire_time);
  if (!what.date.empty()) add("date", what.date);
  text.append("\n").append(what.payload).append(what.item).append(env);
  return text;
}

troupe::result<assignment_text> read_assignment(std::string_view text) {
  const auto fields = text_fields::parse(text);
  if (!fields) return fields.error();
  assignment_text what;
  what.task = {std::string{fields->text("job")}, std::string{fields->text("run")},
               std::string{fields->text("task")}};
  what.cancelled = fields->text("state") == "cancelled";
  std::uint64_t payload = 0, item = 0, env_bytes = 0;
  if (!fields->number("attempt", what.attempt) || !fields->number("fence", what.fence) ||
      !fields->number("schedule-to-start-ms", what.limits.schedule_to_start) ||
      !fields->number("start-to-close-ms", what.limits.start_to_close) ||
      !fields->number("schedule-to-close-ms", what.limits.schedule_to_close) ||
      !fields->number("heartbeat-ms", what.limits.heartbeat) ||
      !fields->number("payload-bytes", payload) || !fields->number("item-bytes", item) ||
      !fields->number("env-bytes", env_bytes)) {
    return not_a_number("assignment");
  }
  auto body = fields->body();
  if (!take(body, payload, what.payload) || !take(body, item, what.item)) {
    return failure{"an assignment's body must be at least payload-bytes plus item-bytes long"};
  }
  if (std::string env; !take(body, env_bytes, env) || !read_env_entries(env, what.env)) {
    return failure{"an assignment's item must be followed by env-bytes bytes of NAME=VALUE "
                   "entries, each of which ends with a zero byte"};
  }
  for (const auto name : split_list(fields->text("secrets")))
    what.secrets.emplace_back(name);
  what.fire_time = fields->text("fire-time");
  what.date = fields->text("date");
  return what;
}

std::string write_report(const report_text& what) {
  const auto items = troupe::joined(what.items, ",", [](const auto& item) { return item.size(); });
  return field("state", report_states[static_cast<std::size_t>(what.state)]) +
         field("attempt", what.attempt) + field("fence", what.fence) +
         field("error-class", in_one_line(what.error_class)) + field("items", items) +
         (what.log.empty() ? "" : field("log", in_one_line(what.log))) +
         optional_field("note", in_one_line(what.note)) + (what.retry ? "" : field("retry", "no")) +
         (what.retry_after < 0 ? "" : field("retry-after-ms", what.retry_after)) + "\n" +
         troupe::joined(what.items, "") + what.body;
}

troupe::result<report_text> read_report(std::string_view text) {
  const auto fields = text_fields::parse(text);
  if (!fields) return fields.error();
  report_text what;
  const auto state = fields->text("state");
  std::size_t number = 0;
  while (number < report_states.size() && !same_key(report_states[number], state))
    ++number;
  if (number == report_states.size()) {
    return failure{troupe::formatted(
        "the report's state is \"{}\"; write running, succeeded, failed or cancelled",
        state.substr(0, 40))};
  }
  what.state = static_cast<report_text::what>(number);
  if (!fields->number("attempt", what.attempt) || !fields->number("fence", what.fence)) {
    return failure{
        "the report's `attempt` or `fence` is not a valid number; copy both from the assignment"};
  }
  what.error_class = fields->text("error-class");
  what.log = fields->text("log");
  what.note = fields->text("note");
  if (!fields->boolean("retry", what.retry)) return invalid_field(*fields, "retry", "yes or no");
  if (!fields->number("retry-after-ms", what.retry_after) || what.retry_after < -1)
    return invalid_field(*fields, "retry-after-ms", "a number of milliseconds");
  auto body = fields->body();
  for (const auto length : split_list(fields->text("items"))) {
    const auto bytes = troupe::parse_number<std::uint64_t>(length);
    if (!bytes || !take(body, *bytes, what.items.emplace_back())) {
      return failure{
          "the report's `items` must list the lengths of the items in its body, such as 3,5,8"};
    }
  }
  what.body = body;
  return what;
}

// This is here because the task pool links this file, but not job.cpp.
bool is_name(std::string_view text) noexcept {
  return !text.empty() && text.size() <= 64 && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-';
  });
}

bool is_job_pattern(std::string_view text) noexcept {
  return text == "*" || is_name(text.ends_with('*') ? text.substr(0, text.size() - 1) : text);
}

std::string write_worker(const worker_record& what) {
  auto text = field("slots", what.slots) + field("load", what.load) +
              field("labels", comma_separated(what.labels)) +
              field("draining", what.draining ? "yes" : "no") +
              optional_field("jobs", comma_separated(what.jobs)) +
              optional_field("features", comma_separated(what.features)) +
              (what.hung_slots == 0 ? "" : field("hung-slots", what.hung_slots)) +
              optional_field("hung", comma_separated(what.hung));
  for (const auto& [name, amount] : what.capacity)
    text += field("resource-" + name, amount);
  return text;
}

troupe::result<worker_record> read_worker(std::string_view text) {
  const auto lines = worker_lines(text);
  const auto fields = text_fields::parse(lines);
  if (!fields) return fields.error();
  if (auto conflict = find_conflict(*fields)) return *conflict;
  worker_record what;
  if (!fields->number("slots", what.slots))
    return invalid_field(*fields, "slots", "a whole number from 0 to 10000");
  if (!fields->number("load", what.load))
    return invalid_field(*fields, "load", "a whole number from 0 to 10^9");
  if (what.slots > 10'000 || what.load < 0 || what.load > 1'000'000'000) {
    return failure{"a worker's slots must be 0 to 10000, and its load 0 to 10^9"};
  }
  if (!fields->boolean("draining", what.draining))
    return invalid_field(*fields, "draining", "yes or no");
  for (const auto label : split_list(fields->text("labels"))) {
    if (!is_name(label))
      return failure{troupe::formatted(
          "\"{}\" is not a valid label; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
          label.substr(0, 80))};
    what.labels.emplace_back(label);
  }
  for (const auto pattern : split_list(fields->text("jobs"))) {
    if (!is_job_pattern(pattern) || what.jobs.size() == max_job_patterns)
      return invalid_field(*fields, "jobs",
                           "up to 64 job names, separated by commas; each may end in *");
    what.jobs.emplace_back(pattern);
  }
  // A newer worker may name features that this release does not know.
  for (const auto feature : split_list(fields->text("features")))
    if (is_name(feature)) what.features.emplace_back(feature);
  auto capacity = read_resources(*fields);
  if (!capacity) return capacity.error();
  what.capacity = std::move(*capacity);
  read_hung_handlers(*fields, what);
  return what;
}

bool lacks_jobs(std::string_view text) {
  const auto worker = read_worker(text);
  return worker && worker->jobs.empty() && announced_kind(worker->features) != worker_kind::shell;
}

std::string hang_problem(const worker_record& worker, bool is_stalled) {
  if (worker.hung_slots == 0)
    return is_stalled ? "has not started a task in time, so a handler may hang" : "";
  auto text = troupe::formatted("has {}{}", worker.hung_slots,
                                worker.hung_slots == 1 ? " hung handler" : " hung handlers");
  if (!worker.hung.empty()) text += ": " + comma_separated(worker.hung);
  return text;
}

std::string with_takeover_hash(std::string_view record, std::string_view hash) {
  return worker_lines(record) + field(takeover_hash_key, hash);
}

std::string takeover_hash_of(std::string_view record) {
  const auto lines = worker_lines(record);
  const auto fields = text_fields::parse(lines);
  return fields ? std::string{fields->text(takeover_hash_key)} : std::string{};
}

std::vector<std::string> unknown_worker_keys(std::string_view text) {
  std::vector<std::string> keys;
  const auto lines = worker_lines(text);
  if (const auto fields = text_fields::parse(lines))
    for (const auto& [key, value] : fields->all())
      if (!is_worker_key(key)) keys.emplace_back(key);
  return keys;
}

}  // namespace scheduler
