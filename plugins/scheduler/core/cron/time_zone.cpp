#include "core/cron/time_zone.hpp"

namespace scheduler {

namespace {

/// The Gregorian calendar, and with it every rule for daylight saving time, repeats after this.
constexpr std::int64_t four_centuries_s = std::int64_t{146'097} * 86400;
/// A transition after this moment, in the year 2300, comes from a rule that holds for ever.
constexpr std::int64_t only_rules_after_s = 10'413'792'000;

time_zone::period listed_period(const absl::TimeZone& zone, std::int64_t utc) {
  const auto moment = absl::FromUnixSeconds(utc);
  time_zone::period period;
  period.offset = zone.At(moment).offset;
  absl::TimeZone::CivilTransition change;
  if (zone.PrevTransition(moment + absl::Seconds(1), &change))
    period.begin = absl::ToUnixSeconds(zone.At(change.to).trans);
  if (zone.NextTransition(moment, &change))
    period.end = absl::ToUnixSeconds(zone.At(change.to).trans);
  return period;
}

}  // namespace

time_zone::period time_zone::at(std::int64_t utc) const {
  const auto listed = listed_period(zone_, utc);
  if (listed.end != always || listed.begin < only_rules_after_s) return listed;
  // Abseil lists the transitions of a rule for only 400 years.
  const auto shift = ((utc - listed.begin) / four_centuries_s + 1) * four_centuries_s;
  const auto earlier = listed_period(zone_, utc - shift);
  return {earlier.begin + shift, earlier.end + shift, earlier.offset};
}

bool is_zone_name(std::string_view name) noexcept {
  if (name.empty() || name.size() > 64 || name.front() == '/' || name.back() == '/') return false;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    const bool digit = c >= '0' && c <= '9';
    if (!letter && !digit && c != '_' && c != '-' && c != '+' && c != '/') return false;
    if (c == '/' && name[i + 1] == '/') return false;
  }
  return true;
}

}  // namespace scheduler
