#include <troupe/sdk/ensemble_clock.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/sdk/component_context.hpp>

namespace troupe::sdk {
namespace {

milliseconds whole_uptime(const clock& local) {
  return std::chrono::floor<milliseconds>(local.uptime().since_start);
}

}  // namespace

wall_time ensemble_clock::read(const clock& local) const {
  const wall_time by_wall{local.wall().ms - steps_.offset().count()};
  if (!origin_) return by_wall;
  const wall_time carried{origin_->ms + whole_uptime(local).count()};
  // The two clocks round differently. A correct wall clock thus gives exactly its own time.
  const bool agrees = std::chrono::abs(by_wall - carried) <= rounding;
  latest_ = std::max(latest_, agrees ? by_wall : carried);
  return latest_;
}

wall_time ensemble_clock::now(const clock& local) const {
  const std::lock_guard lock{mutex_};
  return {read(local).ms + steps_.offset().count()};
}

wall_time ensemble_clock::elapsed(const clock& local) const {
  const std::lock_guard lock{mutex_};
  return read(local);
}

bool ensemble_clock::is_set() const {
  const std::lock_guard lock{mutex_};
  return origin_.has_value();
}

clock_steps ensemble_clock::steps() const {
  const std::lock_guard lock{mutex_};
  return steps_;
}

milliseconds ensemble_clock::offset() const {
  const std::lock_guard lock{mutex_};
  return steps_.offset();
}

milliseconds ensemble_clock::skew(const clock& local) const { return local.wall() - now(local); }

void ensemble_clock::set(const clock& local, wall_time elapsed) {
  const std::lock_guard lock{mutex_};
  origin_ = elapsed - whole_uptime(local);
  latest_ = elapsed;
}

void ensemble_clock::slew(milliseconds by) {
  const std::lock_guard lock{mutex_};
  if (origin_) *origin_ += by;
}

void ensemble_clock::set_steps(clock_steps applied) {
  const std::lock_guard lock{mutex_};
  steps_ = std::move(applied);
}

void ensemble_clock::set_quorum_skew(milliseconds skew) {
  const std::lock_guard lock{mutex_};
  quorum_skew_ = skew;
}

std::optional<milliseconds> ensemble_clock::quorum_skew() const {
  const std::lock_guard lock{mutex_};
  return quorum_skew_;
}

void ensemble_clock::set_may_lag(bool value) {
  const std::lock_guard lock{mutex_};
  may_lag_ = value;
}

bool ensemble_clock::may_lag() const {
  const std::lock_guard lock{mutex_};
  return may_lag_;
}

wall_time calendar_now(const component_context& context) {
  const auto& time = context.deployment.time;
  return time ? time->now(context.ports.clock) : context.ports.clock.wall();
}

wall_time elapsed_now(const component_context& context) {
  const auto& time = context.deployment.time;
  return time ? time->elapsed(context.ports.clock) : context.ports.clock.wall();
}

std::shared_ptr<ensemble_clock> ensemble_clock_of(const component_context& context) {
  const auto& time = context.deployment.time;
  return time ? time : std::make_shared<ensemble_clock>();
}

}  // namespace troupe::sdk
