/// When a job is due.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/cron/cron.hpp"
#include "core/cron/dates.hpp"
#include "core/cron/time_zone.hpp"

namespace scheduler {

/// Milliseconds since the Unix epoch.
using instant = std::int64_t;
/// Milliseconds.
using duration = std::int64_t;
inline constexpr duration one_day = 86'400'000;
/// An upper bound for every length of time: ten years.
inline constexpr duration max_duration = std::int64_t{3653} * 86'400'000;

/// A local time that the clocks skip is due once, at the moment they jump; one that they show
/// twice is due the first time, unless `repeat_dst`.
struct cron_schedule {
  cron times;
  time_zone zone;
  bool repeat_dst = false;
};
/// Every whole multiple of a period since the epoch.
struct interval_schedule {
  duration every = 1000;
};
/// Once.
struct single_schedule {
  instant at = 0;
};
struct schedule : std::variant<cron_schedule, interval_schedule, single_schedule> {
  using variant::variant;
  date_filter skipped = {};  ///< The functions below leave out the fire times on these dates.
};

/// Reads `@every 90s`, `@at 1766000000000` (milliseconds since the epoch), or a cron expression,
/// which is meant for `zone`. Periods are whole seconds, at least one.
troupe::result<schedule> parse_schedule(std::string_view text, const time_zone& zone,
                                        bool repeat_dst);

/// Moves the zone of a leading `CRON_TZ=ZONE` or `TZ=ZONE`, or a trailing `UTC` or `Area/City`,
/// from a new job's schedule into `zone`, so that the stored job has one zone. Fails if `zone`
/// names another one.
std::optional<troupe::failure> move_zone_prefix(std::string& text, std::string& zone);

/// The first instant after `after` when it is due. Nothing if there is none, or none for twelve
/// years.
std::optional<instant> next_after(const schedule& when, instant after);
/// The last instant in (after, until].
std::optional<instant> last_within(const schedule& when, instant after, instant until);
/// The newest instants in (after, until], at most `most` of them, oldest first.
std::vector<instant> newest_within(const schedule& when, instant after, instant until,
                                   std::size_t most);
/// The oldest instants in (after, until], at most `most` of them, oldest first.
std::vector<instant> oldest_within(const schedule& when, instant after, instant until,
                                   std::size_t most);

/// The number of fire times in (after, until]. Where they must be enumerated, it stops at 4,000.
std::size_t count_within(const schedule& when, instant after, instant until);

/// A delay in [0, most], always the same for the same job and instant, so that jobs that are due
/// at the same time do not all begin at the same time.
duration jitter(std::string_view job, instant due, duration most) noexcept;

}  // namespace scheduler
