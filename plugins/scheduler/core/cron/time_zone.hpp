/// The clock on the wall of a place.
#pragma once

#include <cstdint>
#include <limits>
#include <string_view>

#include <absl/time/time.h>

namespace scheduler {

/// The periods of an `absl::TimeZone`. Times are seconds since the Unix epoch; a *local* time is
/// what the clock on the wall shows, counted as if that clock were at UTC. No member reads a file
/// or a clock.
class time_zone {
public:
  static constexpr std::int64_t always = std::numeric_limits<std::int64_t>::max();

  /// From `begin` to before `end` the clock is `offset` seconds ahead of UTC. The first period
  /// begins at `-always`, the last one ends at `always`.
  struct period {
    std::int64_t begin = -always;
    std::int64_t end = always;
    std::int32_t offset = 0;
  };

  /// UTC.
  time_zone() = default;
  explicit time_zone(absl::TimeZone zone) : zone_(zone) {}

  /// The period that contains a moment.
  [[nodiscard]] period at(std::int64_t utc) const;
  [[nodiscard]] absl::TimeZone rules() const noexcept { return zone_; }

private:
  absl::TimeZone zone_;
};

/// Whether a name could be one of the zoneinfo database: "Europe/Berlin". It never leads out of the
/// database's folder.
bool is_zone_name(std::string_view name) noexcept;

}  // namespace scheduler
