#include "actors/broadcast/core/zab/overview.hpp"

namespace troupe::broadcast::zab {

std::uint64_t transactions_between(std::span<const zxid> ends, zxid from, zxid to) noexcept {
  std::uint64_t count = 0;
  for (const auto end : ends) {
    if (end.epoch() < from.epoch() || end.epoch() > to.epoch()) continue;
    const auto last = std::min(end, to).counter();
    const auto first = end.epoch() == from.epoch() ? from.counter() : 0;
    count += last > first ? last - first : 0;
  }
  return count;
}

}  // namespace troupe::broadcast::zab
