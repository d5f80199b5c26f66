/// Decides how much history a server keeps beyond the files that its recovery needs.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <troupe/base/clock_steps.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::storage {

struct retention_settings {
  nanoseconds age{0};           ///< 0 keeps only what recovery needs.
  std::uint64_t max_bytes = 0;  ///< For the files that recovery does not need.
  /// The free space that the log needs until the next snapshot.
  std::uint64_t log_reserve = 0;
};

/// One reading of the ensemble's clock, which a job can take to its worker.
struct history_clock {
  wall_time elapsed = {};
  clock_steps steps = {};
  bool is_set = true;  ///< If not, `elapsed` is only a guess from the local wall clock.

  [[nodiscard]] std::optional<wall_time> trusted_elapsed() const {
    return is_set ? std::optional{elapsed} : std::nullopt;
  }
};

/// A state from which the whole later log exists: a snapshot, or the empty history at zxid 0.
struct history_base {
  zxid at;
  wall_time time;  ///< Elapsed time; not earlier than the transaction `at`.
  std::uint64_t snapshot_bytes = 0;
  std::uint64_t log_bytes = 0;  ///< The size of all segments with transactions after `at`.
  bool operator==(const history_base&) const = default;
};

struct retention_plan {
  /// The bases that stay, oldest first. The log stays from the first of them on.
  std::vector<zxid> kept;
  /// The space that obsolete segments may keep, so that they are recycled instead of created.
  std::uint64_t spare_bytes = 0;
};

/// Keeps the newest base that is `age` old, or else the oldest one whose files fit the allowance.
/// The allowance is `max_bytes`, but at most half of the space that the log and two snapshots leave
/// free. Later bases stay only a quarter of the age or the allowance apart, so that the history
/// shrinks in such steps. `now` is elapsed time; without it, only the allowance removes history.
///
/// `bases` is ordered by zxid, and ends with the oldest snapshot that recovery needs.
retention_plan plan_retention(std::span<const history_base> bases,
                              const retention_settings& settings, std::optional<wall_time> now,
                              std::uint64_t free_bytes);

}  // namespace troupe::storage
