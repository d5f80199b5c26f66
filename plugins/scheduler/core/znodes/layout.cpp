#include "core/znodes/layout.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/runs/job.hpp"

namespace scheduler {

namespace {

/// Allocates once, unlike `troupe::joined`: the life of a task builds many paths.
std::string znode_at(std::initializer_list<std::string_view> parts) {
  std::size_t size = parts.size();
  for (const auto part : parts)
    size += part.size();
  std::string path(size, '/');
  std::size_t end = 0;
  for (const auto part : parts) {
    if (end > 0) ++end;
    end += part.copy(path.data() + end, part.size());
  }
  path.resize(end);
  return path;
}

/// name or name~number
bool is_task(std::string_view text) noexcept {
  const auto tilde = text.find('~');
  if (tilde == text.npos) return is_name(text);
  const auto number = text.substr(tilde + 1);
  return is_name(text.substr(0, tilde)) && !number.empty() && number.size() <= 6 &&
         std::all_of(number.begin(), number.end(), [](char c) { return c >= '0' && c <= '9'; });
}

}  // namespace

std::optional<task_name> task_of(std::string_view entry) {
  const auto first = entry.find('.'), last = entry.rfind('.');
  if (first == entry.npos || first == last) return std::nullopt;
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
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%04d%02u%02uT%02d%02d%02d",
                static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                static_cast<unsigned>(date.day()), static_cast<int>(time.hours().count()),
                static_cast<int>(time.minutes().count()), static_cast<int>(time.seconds().count()));
  std::string name = text.data();
  if (const auto ms = static_cast<int>(time.subseconds().count()); ms != 0) {
    std::snprintf(text.data(), text.size(), "_%03d", ms);
    name += text.data();
  }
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

std::string layout::folder(std::string_view name) const { return znode_at({root_, name}); }

std::string layout::job(std::string_view job) const { return znode_at({root_, "jobs", job}); }

std::string layout::definition(std::string_view job, std::uint32_t revision) const {
  return znode_at({root_, "jobs", job, std::to_string(revision)});
}

std::string layout::trigger(std::string_view job) const {
  return znode_at({root_, "triggers", job});
}

std::string layout::dropped(std::string_view job) const {
  return znode_at({root_, "triggers", job, "dropped"});
}

std::string layout::runs(std::string_view job) const { return znode_at({root_, "runs", job}); }

std::string layout::run(std::string_view job, std::string_view run) const {
  return znode_at({root_, "runs", job, run});
}

std::string layout::bulk(std::string_view job, std::string_view run) const {
  return znode_at({root_, "runs", job, run, bulk_znode});
}

std::string layout::task(const task_name& task) const {
  return znode_at({root_, "runs", task.job, task.run, task.task});
}

std::string layout::worker(std::string_view worker) const {
  return znode_at({root_, "workers", worker});
}

std::string layout::inbox(std::string_view worker) const {
  return znode_at({root_, "inbox", worker});
}

std::string layout::assignment(std::string_view worker, const task_name& task) const {
  return znode_at({root_, "inbox", worker, entry_of(task)});
}

std::string layout::pool(std::string_view pool) const { return znode_at({root_, "pools", pool}); }

std::string layout::events(std::string_view job) const { return znode_at({root_, "events", job}); }

std::string layout::once(std::string_view name) const { return znode_at({root_, "once", name}); }

std::string layout::history(std::string_view job) const {
  return znode_at({root_, "history", job});
}

std::string layout::backlog(std::string_view job) const {
  return znode_at({troupe::private_znodes::data_child(root_, backlogs_znode), job});
}

std::string layout::backlog_run(std::string_view job, std::string_view run) const {
  return znode_at({backlog(job), "runs", run});
}

timer_owner owner_of(std::string_view entry) {
  timer_owner owner;
  if (entry.starts_with("t.")) owner.task = task_of(entry.substr(2));
  if (entry.starts_with("r.")) {
    const auto dot = entry.find('.', 2);
    const auto run = dot == entry.npos ? std::string_view{} : entry.substr(dot + 1);
    if (is_run(run)) owner.run = {std::string{entry.substr(2, dot - 2)}, std::string{run}};
  }
  if (entry.starts_with("j.") && is_name(entry.substr(2))) owner.job = entry.substr(2);
  if (const auto dot = entry.find('.', 2); entry.starts_with("f.") && dot != entry.npos) {
    owner.job = entry.substr(2, dot - 2);
    owner.followed_job = entry.substr(dot + 1);
  }
  return owner;
}

}  // namespace scheduler
