#include "core/cron/schedule.hpp"

#include <algorithm>
#include <string>

#include <troupe/base/prng.hpp>
#include <troupe/base/quantities.hpp>
#include <troupe/base/text.hpp>

#include "core/cron/cron_field.hpp"

namespace scheduler {

namespace {

constexpr std::int64_t twelve_years_s = std::int64_t{12} * 366 * 86400;
/// Instants beyond this (the year 12,000) are never due.
constexpr instant farthest = std::int64_t{316'000'000'000} * 1000;

std::int64_t floor_seconds(instant ms) { return ms >= 0 ? ms / 1000 : -((-ms + 999) / 1000); }

/// What of the local times of `now` may be due, from its beginning on: the clock may have been put
/// forward (then what it skipped is due at once) or back (then it was due already).
std::int64_t first_local(const cron_schedule& when, const time_zone::period& now) {
  if (now.begin == -time_zone::always || when.repeat_dst) return now.begin + now.offset;
  const auto before = when.zone.at(now.begin - 1).offset;
  return now.begin + std::max(now.offset, before);
}

/// Whether the clock's jump at the beginning of `now` skipped a time that is due.
bool skipped_any(const cron_schedule& when, const time_zone::period& now) {
  const auto before = when.zone.at(now.begin - 1).offset;
  return before < now.offset &&
         when.times.next(now.begin + before, now.begin + now.offset).has_value();
}

std::optional<std::int64_t> next_second(const cron_schedule& when, std::int64_t after) {
  auto utc = after + 1;
  const auto last = utc + twelve_years_s;
  while (utc < last) {
    const auto now = when.zone.at(utc);
    const bool changed = now.begin != -time_zone::always;
    if (changed && utc == now.begin && skipped_any(when, now)) return utc;
    auto from = utc + now.offset;
    if (changed) from = std::max(from, first_local(when, now));
    const auto limit = now.end == time_zone::always ? last + now.offset : now.end + now.offset;
    if (const auto local = when.times.next(from, limit)) return *local - now.offset;
    if (now.end == time_zone::always) return std::nullopt;
    utc = now.end;
  }
  return std::nullopt;
}

std::optional<instant> next_of(const cron_schedule& when, instant after) {
  const auto found = next_second(when, floor_seconds(after));
  if (!found) return std::nullopt;
  return *found * 1000;
}

std::optional<instant> next_of(const interval_schedule& when, instant after) {
  const auto whole = after >= 0 ? after / when.every : -((-after + when.every - 1) / when.every);
  return (whole + 1) * when.every;
}

std::optional<instant> next_of(const single_schedule& when, instant after) {
  if (when.at <= after) return std::nullopt;
  return when.at;
}

std::optional<troupe::failure> adopt_zone(const std::string& named, std::string& zone) {
  if (!zone.empty() && zone != named) {
    return troupe::failure{troupe::formatted(
        "the schedule names the time zone {}, but the job names {}; remove one of them", named,
        zone)};
  }
  zone = named;
  return std::nullopt;
}

std::optional<troupe::failure> move_leading_zone(std::string& text, std::string& zone) {
  const auto words = cron_words(text);
  const auto equals = words.empty() ? text.npos : words.front().find('=');
  if (equals == text.npos) return std::nullopt;
  const auto variable = words.front().substr(0, equals);
  if (!equal_ignoring_case(variable, "CRON_TZ") && !equal_ignoring_case(variable, "TZ"))
    return std::nullopt;
  const std::string named{words.front().substr(equals + 1)};
  if (named.empty() || words.size() == 1) {
    return troupe::failure{troupe::formatted("\"{}\" is incomplete; write a time zone and a "
                                             "schedule, such as CRON_TZ=Europe/Berlin 0 5 * * *",
                                             text)};
  }
  if (auto error = adopt_zone(named, zone)) return error;
  text.erase(0, static_cast<std::size_t>(words[1].data() - text.data()));
  return std::nullopt;
}

/// The zone that a schedule's last word names; empty for a cron field, such as MON/2.
std::string trailing_zone(std::string_view word) {
  if (equal_ignoring_case(word, "UTC")) return "UTC";
  if (equal_ignoring_case(word, "GMT")) return "GMT";
  const auto slash = word.find('/');
  if (slash == std::string_view::npos || !is_zone_name(word)) return {};
  const auto is_capital = [](char c) { return c >= 'A' && c <= 'Z'; };
  return is_capital(word.front()) && is_capital(word[slash + 1]) ? std::string{word} : "";
}

}  // namespace

troupe::result<schedule> parse_schedule(std::string_view text, const time_zone& zone,
                                        bool repeat_dst) {
  const auto words = cron_words(text);
  const auto keyword = words.empty() ? std::string_view{} : words.front();
  const auto argument = words.size() == 2 ? words.back() : std::string_view{};
  if (equal_ignoring_case(keyword, "@every")) {
    const auto period = troupe::read_duration(argument);
    constexpr std::chrono::seconds second{1};
    if (!period || *period < second || (*period % second).count() != 0) {
      return troupe::failure{troupe::formatted("\"{}\" is not an interval; write whole seconds, at "
                                               "least one, such as @every 1h30m or @every 90s",
                                               text)};
    }
    return schedule{interval_schedule{*period / std::chrono::milliseconds{1}}};
  }
  if (equal_ignoring_case(keyword, "@at")) {
    const auto when = troupe::parse_number<instant>(argument).value_or(0);
    if (when <= 0 || when > farthest) {
      return troupe::failure{
          troupe::formatted("\"{}\" is not a time; write one such as @at 2026-11-22T05:00:00Z, or "
                            "the milliseconds since 1970, such as @at 1766000000000",
                            text)};
    }
    return schedule{single_schedule{when}};
  }
  const auto times = cron::parse(text);
  if (!times) return times.error();
  return schedule{cron_schedule{*times, zone, repeat_dst}};
}

std::optional<troupe::failure> move_zone_prefix(std::string& text, std::string& zone) {
  if (auto error = move_leading_zone(text, zone)) return error;
  const auto words = cron_words(text);
  if (words.size() < 2) return std::nullopt;
  const auto named = trailing_zone(words.back());
  if (named.empty()) return std::nullopt;
  if (auto error = adopt_zone(named, zone)) return error;
  const auto last = words[words.size() - 2];
  text.resize(static_cast<std::size_t>(last.data() - text.data()) + last.size());
  return std::nullopt;
}

std::optional<instant> next_after(const schedule& when, instant after) {
  after = std::clamp(after, -farthest, farthest);
  for (const auto limit = after + twelve_years_s * 1000; after < limit;) {
    const auto found = std::visit([&](const auto& one) { return next_of(one, after); }, when);
    if (!found || *found > farthest) break;
    if (!when.skipped.contains(*found)) return found;
    after = when.skipped.next_date_change(*found) - 1;
  }
  return std::nullopt;
}

std::size_t count_within(const schedule& when, instant after, instant until) {
  constexpr std::size_t max_enumerated = 4'000;
  const auto* interval = std::get_if<interval_schedule>(&when);
  if (interval == nullptr || !when.skipped.dates.empty() || after < 0 || until < after)
    return oldest_within(when, after, until, max_enumerated).size();
  return static_cast<std::size_t>(until / interval->every - after / interval->every);
}

std::optional<instant> last_within(const schedule& when, instant after, instant until) {
  const auto due = [&](instant from) {
    const auto found = next_after(when, from);
    return found && *found <= until ? found : std::nullopt;
  };
  auto best = due(after);
  if (!best) return std::nullopt;
  // Whether something is due after a moment is true up to the last instant, and then false.
  auto low = *best, high = until;
  while (low < high) {
    const auto middle = low + (high - low) / 2;
    if (const auto found = due(middle)) {
      best = low = *found;
    } else {
      high = middle;
    }
  }
  return best;
}

std::vector<instant> newest_within(const schedule& when, instant after, instant until,
                                   std::size_t most) {
  std::vector<instant> found;
  while (found.size() < most) {
    const auto one = last_within(when, after, until);
    if (!one) break;
    found.push_back(*one);
    until = *one - 1;
  }
  std::reverse(found.begin(), found.end());
  return found;
}

std::vector<instant> oldest_within(const schedule& when, instant after, instant until,
                                   std::size_t most) {
  std::vector<instant> found;
  while (found.size() < most) {
    const auto one = next_after(when, after);
    if (!one || *one > until) break;
    found.push_back(*one);
    after = *one;
  }
  return found;
}

duration jitter(std::string_view job, instant due, duration most) noexcept {
  if (most <= 0) return 0;
  std::uint64_t hash = 14695981039346656037ULL;  // FNV-1a
  for (const char c : job)
    hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211ULL;
  troupe::prng random{hash ^ static_cast<std::uint64_t>(due)};
  return static_cast<duration>(random.below(static_cast<std::uint64_t>(most) + 1));
}

}  // namespace scheduler
