/// The day and weekday fields of a cron expression.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include <troupe/base/result.hpp>

namespace scheduler {

/// A set of dates. Besides values and ranges, the day field takes `L` (the month's last day), `L-2`
/// (two days earlier), `15W` (the Monday to Friday nearest to the 15th, within the month) and `LW`.
/// The weekday field takes `FRI#3` (the month's third Friday) and `FRIL` (its last Friday).
class cron_days {
public:
  /// Both fields must be non-empty.
  static troupe::result<cron_days> parse(std::string_view day, std::string_view weekday);

  [[nodiscard]] bool contains(std::chrono::sys_days date) const noexcept;

private:
  std::optional<troupe::failure> add_day(std::string_view element);
  std::optional<troupe::failure> add_weekday(std::string_view element);

  std::uint64_t days_ = 0;              ///< Bit n is day n of the month.
  std::uint64_t days_before_last_ = 0;  ///< Bit n is the day n days before the month's last.
  std::uint64_t nearest_workdays_ = 0;  ///< Bit n is `nW`, and bit 0 is `LW`.
  std::uint64_t weekdays_ = 0;          ///< Bit n is weekday n, where Sunday is 0.
  /// Bit 7k + n is the month's k-th weekday n, where k = 0 is the last one.
  std::uint64_t nth_weekdays_ = 0;
  bool either_field_ = false;  ///< Both fields are restricted, so a date needs to match only one.
};

}  // namespace scheduler
