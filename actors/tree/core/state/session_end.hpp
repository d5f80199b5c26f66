/// The mark of a session that has ended but still owns ephemeral znodes.
#pragma once

#include <optional>

#include <troupe/base/operation.hpp>
#include <troupe/base/time.hpp>

namespace troupe::tree {

/// The mark is a negative timeout that encodes the cause. Logs and snapshots therefore need no
/// record type for it.
constexpr milliseconds ending_timeout(close_cause cause) noexcept {
  return milliseconds{-1 - static_cast<int>(cause)};
}

/// Returns the cause if `timeout` is such a mark.
constexpr std::optional<close_cause> ending_cause(milliseconds timeout) noexcept {
  if (timeout > ending_timeout(close_cause::client) ||
      timeout < ending_timeout(close_cause::administrator))
    return std::nullopt;
  return static_cast<close_cause>(-1 - timeout.count());
}

}  // namespace troupe::tree
