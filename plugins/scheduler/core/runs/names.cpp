#include "core/runs/names.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>

#include "core/runs/job.hpp"

namespace scheduler {
namespace {

/// Accepts NAME and NAME~NUMBER.
bool is_task(std::string_view text) noexcept {
  const auto tilde = text.find('~');
  if (tilde == std::string_view::npos) return is_name(text);
  const auto number = text.substr(tilde + 1);
  return is_name(text.substr(0, tilde)) && !number.empty() && number.size() <= 6 &&
         std::ranges::all_of(number, [](char c) { return c >= '0' && c <= '9'; });
}

}  // namespace

std::optional<task_name> task_of(std::string_view entry) {
  const auto first = entry.find('.'), last = entry.rfind('.');
  if (first == std::string_view::npos || first == last) return std::nullopt;
  task_name name{std::string{entry.substr(0, first)},
                 std::string{entry.substr(first + 1, last - first - 1)},
                 std::string{entry.substr(last + 1)}};
  if (!is_name(name.job) || !is_run(name.run) || !is_task(name.task)) return std::nullopt;
  return name;
}

std::string day_of(instant when) { return run_of(when).substr(0, 8); }

std::string run_of(instant due) {
  using namespace std::chrono;
  const sys_time<milliseconds> moment{milliseconds{due}};
  const auto day = floor<days>(moment);
  const year_month_day date{day};
  const hh_mm_ss time{moment - day};
  auto name =
      troupe::formatted("{:04}{:02}{:02}T{:02}{:02}{:02}", static_cast<int>(date.year()),
                        static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                        time.hours().count(), time.minutes().count(), time.seconds().count());
  if (const auto ms = time.subseconds().count(); ms != 0) name += troupe::formatted("_{:03}", ms);
  return name + "Z";
}

std::optional<instant> due_of(std::string_view run) {
  // Where each number begins in 20261122T050000_123Z, and how long it is.
  constexpr std::array<std::pair<std::size_t, std::size_t>, 7> places = {
      {{0, 4}, {4, 2}, {6, 2}, {9, 2}, {11, 2}, {13, 2}, {16, 3}}};
  std::array<int, 7> numbers{};
  for (std::size_t i = 0; i < places.size() && places[i].first < run.size(); ++i) {
    numbers[i] =
        troupe::parse_number<int>(run.substr(places[i].first, places[i].second)).value_or(0);
  }
  using namespace std::chrono;
  const year_month_day date{year{numbers[0]}, month{static_cast<unsigned>(numbers[1])},
                            day{static_cast<unsigned>(numbers[2])}};
  if (!date.ok()) return std::nullopt;
  const sys_time<milliseconds> moment = sys_days{date} + hours{numbers[3]} + minutes{numbers[4]} +
                                        seconds{numbers[5]} + milliseconds{numbers[6]};
  const auto due = moment.time_since_epoch().count();
  // Whatever was read wrongly gives another name.
  return run_of(due) == run ? std::optional{due} : std::nullopt;
}

bool is_key(std::string_view text) noexcept {
  return !text.empty() && text.size() <= max_key_bytes && troupe::is_utf8(text);
}

std::string run_of_key(std::string_view key) {
  if (is_name(key)) return "k-" + std::string{key};
  constexpr std::size_t hash_digits = 32;
  return "h-" + troupe::token_hash(key).substr(0, hash_digits);  // The SHA-256 of any text.
}

std::string resolve_run(std::string_view name) {
  const bool has_key = name.starts_with("k-") && is_key(name.substr(2));
  return has_key ? run_of_key(name.substr(2)) : std::string{name};
}

std::string key_of_run(std::string_view run, std::string_view stored) {
  return std::string{run.starts_with("k-") ? run.substr(2) : stored};
}

bool is_run(std::string_view text) noexcept {
  return is_name(text.starts_with("k-") ? text.substr(2) : text);
}

}  // namespace scheduler
