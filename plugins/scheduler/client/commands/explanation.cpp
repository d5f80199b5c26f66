#include "client/commands/explanation.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/times.hpp>

namespace troupe::cli {
namespace {

using token = explanation_line::token;

constexpr std::array<std::string_view, 6> millisecond_keys{"due",   "begun",    "ended",
                                                           "ready", "assigned", "started"};
constexpr std::array<std::string_view, 3> fire_time_keys{"last", "next", "backfill"};
constexpr std::array<std::string_view, 5> count_keys{"revision", "tasks", "attempts", "active",
                                                     "queued"};

bool is_among(const auto& keys, std::string_view key) {
  return std::find(keys.begin(), keys.end(), key) != keys.end();
}

/// Returns nothing if the field is no time, and zero for an event that has not happened.
std::optional<std::int64_t> time_in(const token& field) {
  if (is_among(millisecond_keys, field.key)) return parse_number<std::int64_t>(field.value);
  if (!is_among(fire_time_keys, field.key)) return std::nullopt;
  return field.value == "-" ? 0 : read_utc(field.value);
}

std::string lower_case(std::string text) {
  for (auto& c : text)
    c = ascii::to_lower(c);
  return text;
}

json_value with_fields(json_value object, const explanation_line& line) {
  for (const auto& field : line.tokens) {
    if (field.key.empty()) continue;
    if (const auto time = time_in(field)) {
      object[field.key] = *time == 0 ? json_value{} : json_value(utc_text(*time));
      object[field.key + "_ms"] = *time == 0 ? json_value{} : json_value(*time);
    } else if (is_among(count_keys, field.key)) {
      object[field.key] = parse_number<std::int64_t>(field.value).value_or(0);
    } else {
      object[field.key] = field.key == "overdue" ? json_value(true) : json_value(field.value);
    }
  }
  return object;
}

std::string readable_token(const token& field) {
  const auto key = field.key.empty() ? "" : field.key + "=";
  if (const auto time = time_in(field)) return key + (*time == 0 ? "-" : utc_text(*time));
  return key + (field.quoted ? '"' + field.value + '"' : field.value);
}

std::string readable_line(const explanation_line& line) {
  return joined(line.tokens, " ", readable_token);
}

/// Reads `no run FIRST: REASON` and `no run FIRST to LAST: REASON`.
json_value no_run_fields(const explanation_line& line) {
  const auto text = readable_line(line);
  const auto name = [&](std::size_t index) {
    const auto word = line.word(index);
    return word.substr(0, word.find(':'));
  };
  return {{"first", name(2)},
          {"last", line.word(2).ends_with(':') ? name(2) : name(4)},
          {"reason", text.substr(std::min(text.find(": "), text.size() - 2) + 2)}};
}

}  // namespace

std::string readable_text(const explanation& lines) {
  std::string text;
  for (const auto& line : lines)
    text += harmless(readable_line(line)) + "\n";
  return text;
}

json_value explanation_fields(const explanation& lines) {
  auto all = json_value::object();
  for (const auto& line : lines) {
    const auto kind = line.word(0), name = line.word(1);
    if (kind == "run") {
      all["run"] = with_fields(
          {{"name", name}, {"state", lower_case(line.word(2))}, {"overdue", false}}, line);
    } else if (kind == "task") {
      auto task = with_fields({{"name", name},
                               {"state", lower_case(line.word(2))},
                               {"reason", line.word(3)},
                               {"overdue", false}},
                              line);
      task["attempt_count"] = task.value("attempts", json_value(0));
      task["attempts"] = json_value::array();
      all["tasks"].push_back(std::move(task));
    } else if (kind == "attempt" && all.contains("tasks")) {
      auto attempt =
          with_fields({{"number", parse_number<std::int64_t>(line.word(2)).value_or(0)}}, line);
      const bool has_ended = !attempt.value("ended", json_value{}).is_null();
      attempt["reason"] = has_ended ? json_value(line.word(3)) : json_value{};
      all["tasks"].back()["attempts"].push_back(std::move(attempt));
    } else if (kind == "job") {
      all["job"] = with_fields({{"name", name}, {"paused", line.word(2) == "paused"}}, line);
    } else if (kind == "no" && name == "run") {
      all["no_runs"].push_back(no_run_fields(line));
    } else if (kind == "backlog:") {
      const auto text = readable_line(line);
      all["backlog"].push_back(text.substr(std::min(text.size(), kind.size() + 1)));
    } else if (kind == "and") {  // "and more tasks"
      all["truncated"] = true;
    }
  }
  return all;
}

}  // namespace troupe::cli
