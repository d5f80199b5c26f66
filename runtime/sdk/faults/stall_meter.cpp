#include "runtime/sdk/faults/stall_meter.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sdk::faults {

void stall_meter::observe(std::span<const std::uint64_t> serials, nanoseconds elapsed,
                          nanoseconds busy) noexcept {
  open_ = std::min(serials.size(), max_depth);
  for (std::size_t depth = 0; depth < open_; ++depth) {
    auto& scope = scopes_[depth];
    if (scope.serial == serials[depth]) {
      scope.elapsed += elapsed;
      scope.busy += busy;
    } else {
      scope = {serials[depth]};
    }
  }
}

std::optional<std::size_t> stall_meter::stalled(nanoseconds limit) const noexcept {
  for (std::size_t depth = 0; depth < open_ && scopes_[depth].elapsed >= limit; ++depth)
    if (!scopes_[depth].stall_reported) return culprit(depth, &scope_times::elapsed);
  return std::nullopt;
}

void stall_meter::mark_stalled(std::size_t depth) noexcept {
  for (std::size_t outer = 0; outer <= depth; ++outer)
    scopes_[outer].stall_reported = true;
}

std::optional<std::size_t> stall_meter::marked() const noexcept {
  for (auto depth = open_; depth > 0; --depth)
    if (scopes_[depth - 1].stall_reported) return depth - 1;
  return std::nullopt;
}

std::optional<std::size_t> stall_meter::take_hang(nanoseconds limit) noexcept {
  auto& scope = scopes_.front();
  if (limit <= nanoseconds{0} || scope.busy < limit || std::exchange(scope.hang_reported, true))
    return std::nullopt;
  return culprit(0, &scope_times::busy);
}

std::size_t stall_meter::culprit(std::size_t depth,
                                 nanoseconds scope_times::* time) const noexcept {
  const auto whole = scopes_[depth].*time;
  while (depth + 1 < open_ && 2 * (scopes_[depth + 1].*time) >= whole)
    ++depth;
  return depth;
}

}  // namespace troupe::sdk::faults
