#include "client/commands/date_range.hpp"

#include <algorithm>

#include <troupe/commands/times.hpp>

namespace troupe::cli {
namespace {

constexpr std::int64_t seconds_per_date = 86'400;

/// Returns the local time of the date's midnight, in seconds.
std::optional<std::int64_t> local_midnight(const std::string& word) {
  const auto ms = word.size() == 10 ? read_utc(word + "T00:00:00Z") : std::nullopt;
  return ms ? std::optional{*ms / 1000} : std::nullopt;
}

/// Returns the first moment at which the clock shows `local` or later. It can skip a midnight.
scheduler::instant first_moment_at(std::int64_t local, const scheduler::time_zone& zone) {
  for (auto period = zone.at(local - seconds_per_date);; period = zone.at(period.end))
    if (const auto utc = std::max(period.begin, local - period.offset); utc < period.end)
      return utc * 1000;
}

}  // namespace

bool is_date_word(const std::string& word) { return local_midnight(word).has_value(); }

std::optional<scheduler::instant> range_start(const std::string& word,
                                              const scheduler::time_zone& zone) {
  if (const auto midnight = local_midnight(word)) return first_moment_at(*midnight, zone);
  return read_utc(word);
}

std::optional<scheduler::instant> range_end(const std::string& word,
                                            const scheduler::time_zone& zone) {
  if (const auto midnight = local_midnight(word))
    return first_moment_at(*midnight + seconds_per_date, zone) - 1;
  return read_utc(word);
}

}  // namespace troupe::cli
