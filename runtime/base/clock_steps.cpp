#include <troupe/base/clock_steps.hpp>

#include <algorithm>
#include <cstdint>

#include <troupe/base/check.hpp>

namespace troupe {
namespace {

/// No clock is off by 140,000 years. The bound keeps sums of corrupt sizes from overflowing.
milliseconds bounded_step(milliseconds size) {
  constexpr milliseconds max_size{std::int64_t{1} << 52};
  return std::clamp(size, -max_size, max_size);
}

}  // namespace

void clock_steps::add(step made) {
  TROUPE_CHECK(steps_.empty() || steps_.back().zxid < made.zxid, "clock steps are in zxid order");
  if (steps_.size() == max_steps) {
    steps_[1].size = bounded_step(steps_[0].size + steps_[1].size);
    steps_.erase(steps_.begin());
  }
  steps_.push_back({made.zxid, bounded_step(made.size)});
  offset_ = {};
  for (const auto& each : steps_)
    offset_ += each.size;
}

milliseconds clock_steps::offset(troupe::zxid at) const noexcept {
  auto sum = offset_;
  for (auto later = steps_.rbegin(); later != steps_.rend() && later->zxid > at; ++later)
    sum -= later->size;
  return sum;
}

}  // namespace troupe
