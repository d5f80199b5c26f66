#include "actors/tree/time_keeper.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include <troupe/sdk/log.hpp>

namespace troupe::tree {
namespace {

constexpr milliseconds logged_clock_skew = std::chrono::seconds{5};
/// A heartbeat arrives after it was stamped, so a new leader's time lags by about this much.
constexpr milliseconds max_heartbeat_delay{50};

}  // namespace

time_keeper::time_keeper(tree& owner, sdk::component_context& context, std::function<void()> wake)
    : tree_(owner), local_(context.ports.clock), timers_(context.ports.timers),
      time_(sdk::ensemble_clock_of(context)), wake_(std::move(wake)),
      skew_gauge_(
          context.metrics->gauge("troupe_clock_skew_seconds",
                                 "This server's wall clock minus the ensemble's calendar time.")) {}

wall_time time_keeper::now() const {
  return time_->elapsed(local_) + tree_.preparing().steps().offset();
}

void time_keeper::publish_steps() {
  const auto& steps = tree_.committed().steps();
  const auto newest = steps.all().empty() ? zxid{} : steps.all().back().zxid;
  if (std::exchange(published_, newest) != newest) time_->set_steps(steps);
}

std::optional<txn> time_keeper::begin_leading() {
  steering_ = {};
  publish_steps();
  const auto& state = tree_.committed();
  const auto newest = state.time() - state.steps().offset();
  std::optional<txn> step;
  if (!time_->is_set()) {
    auto wall = local_.wall();
    // A smaller difference may be only the delay of a message.
    if (const auto skew = time_->quorum_skew().value_or(milliseconds{0});
        std::chrono::abs(skew) > clock_steering::max_slewed)
      wall += skew;
    time_->set(local_, wall - state.steps().offset());
    if (const auto size = clock_steering::step_at_restart(state.time(), wall);
        tree_.preparing().records_time() && size != milliseconds{0}) {
      time_->set(local_, newest);
      step = follow_step(size, "at the start, the wall clock was before the newest transaction, "
                               "or over a day after it");
    }
  } else if (const auto lag = time_->skew(local_);
             lag > milliseconds{0} && lag <= max_heartbeat_delay) {
    time_->slew(lag);
  }
  if (time_->elapsed(local_) < newest) time_->set(local_, newest);
  return step;
}

void time_keeper::schedule_tick() { timer_ = timers_.after(std::chrono::seconds{1}, wake_); }

std::optional<txn> time_keeper::tick() {
  schedule_tick();
  log_skew();
  return tree_.preparing().leading() ? steer() : std::nullopt;
}

std::optional<txn> time_keeper::steer() {
  auto& preparing = tree_.preparing();
  // The skews refer to the applied steps.
  if (preparing.steps().offset() != tree_.committed().steps().offset()) return std::nullopt;
  const auto own = time_->skew(local_);
  const auto needed = steering_.observe(local_.now(), own, time_->quorum_skew().value_or(own));
  time_->slew(needed.slew);
  if (needed.step != milliseconds{0})
    return follow_step(needed.step, "the wall clocks of a quorum have differed for a minute");
  // Without it, a short restart after an idle day would count as a step.
  const bool is_idle =
      preparing.is_idle() && now() > tree_.committed().time() + clock_steering::max_downtime / 2;
  return is_idle ? preparing.record_time(now(), milliseconds{0}) : std::nullopt;
}

std::optional<txn> time_keeper::follow_step(milliseconds size, const char* reason) {
  auto decided = tree_.preparing().record_time(now() + size, size);
  if (!decided) {
    time_->set(local_, time_->elapsed(local_) + size);
    unrecorded_step_ = unrecorded_step{local_.now(), size};
  }
  sdk::log::warning("clock_stepped",
                    {{"step_ms", std::int64_t{size.count()}},
                     {"reason", reason},
                     {"effect", decided ? "schedules and dates follow; durations do not change"
                                        : "the step is not in the log, so durations move with it"},
                     {"do", "if the new time is wrong, correct the clocks"}});
  return decided;
}

void time_keeper::log_skew() {
  const auto skew = time_->skew(local_);
  if (skew > logged_clock_skew && time_->may_lag()) return;
  const bool is_skewed = std::chrono::abs(skew) > logged_clock_skew;
  if (std::exchange(is_skewed_, is_skewed) == is_skewed) return;
  if (!is_skewed) return sdk::log::info("clock_skew_ended");
  // The ensemble's time lags if its leader has received that time over a slow link.
  const char* const advice =
      skew > milliseconds{0}
          ? "run `troupe doctor`, which shows whether this clock is ahead or the ensemble is behind"
          : "check this machine's clock and its NTP service";
  sdk::log::warning("clock_skewed", {{"skew_ms", std::int64_t{skew.count()}},
                                     {"effect", "the ensemble's time follows only if a quorum's "
                                                "clocks differ for a minute"},
                                     {"do", advice}});
}

void time_keeper::report(std::vector<std::pair<std::string, std::string>>& facts) const {
  const auto skew = time_->skew(local_);
  skew_gauge_.set(std::chrono::duration<double>{skew}.count());
  if (time_->is_set()) facts.emplace_back("clock_skew_ms", std::to_string(skew.count()));
  const auto report_step = [&facts](milliseconds size, milliseconds age) {
    if (age > std::chrono::hours{1}) return;
    facts.emplace_back("clock_step_ms", std::to_string(size.count()));
    facts.emplace_back("clock_step_age_ms", std::to_string(std::max(age, milliseconds{0}).count()));
  };
  // A long downtime or an old backup is no fault of a clock, so only the log mentions its step.
  const auto& state = tree_.committed();
  if (state.stepped_at() != wall_time{} && !state.steps().all().empty() && time_->is_set()) {
    report_step(state.steps().all().back().size,
                time_->elapsed(local_) + state.steps().offset() - state.stepped_at());
  } else if (unrecorded_step_) {
    report_step(unrecorded_step_->size,
                std::chrono::floor<milliseconds>(local_.now() - unrecorded_step_->at));
  }
}

}  // namespace troupe::tree
