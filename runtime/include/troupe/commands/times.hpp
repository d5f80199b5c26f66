/// Points in time as people read and write them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::cli {

/// Returns the milliseconds since the Unix epoch.
std::int64_t wall_clock_ms();

/// "2026-11-22T05:04:09Z" of milliseconds since the Unix epoch; empty for zero.
std::string utc_text(std::int64_t ms);

/// `read_time` of troupe/base/quantities.hpp, without the reason for a failure.
std::optional<std::int64_t> read_utc(const std::string& text);

}  // namespace troupe::cli
