#include "runtime/sdk/leader/outage_watch.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <mutex>
#include <utility>

namespace troupe::sdk::leader {
namespace {

constexpr nanoseconds outage_tick = outages::min_pause / 2;
constexpr std::size_t max_logged_pauses = 256;

}  // namespace

/// The actor writes it, and decisions read it on the tree's thread. Its times are `clock::uptime`,
/// because leases also run while the machine is suspended.
class outage_watch::term_log {
public:
  term_log(const sdk::clock& clock, role::broadcast::serving_changed serving)
      : clock_(clock), serving_(std::move(serving)), restart_(clock.uptime()), progress_(restart_) {
  }

  void set_serving(role::broadcast::serving_changed next) {
    const std::lock_guard lock{mutex_};
    if (next.is_renewal || !takes_heartbeats()) restart();
    serving_ = std::move(next);
  }

  void tick(bool has_progress) {
    const std::lock_guard lock{mutex_};
    if (!takes_heartbeats()) return restart();
    if (!has_progress) return;
    const auto now = clock_.uptime();
    const auto previous = std::exchange(progress_, now);
    if (now - previous <= outages::min_pause) return;
    if (gaps_.size() == max_logged_pauses) gaps_.pop_front();
    gaps_.push_back({previous, now});
  }

  [[nodiscard]] outages read() const {
    const std::lock_guard lock{mutex_};
    if (!takes_heartbeats()) return {.restarted_ago = milliseconds{0}};
    const auto now = clock_.uptime();
    const auto whole = [](nanoseconds time) { return std::chrono::floor<milliseconds>(time); };
    outages found{.restarted_ago = whole(now - restart_)};
    for (const auto& [begin, end] : gaps_)
      found.pauses.push_back({whole(now - end), whole(end - begin)});
    // After a pause, an overdue decision may run before the tick.
    if (now - progress_ > outages::min_pause)
      found.pauses.push_back({milliseconds{0}, whole(now - progress_)});
    return found;
  }

private:
  struct gap {
    monotonic_time begin, end;
  };

  [[nodiscard]] bool takes_heartbeats() const {
    return serving_.writable && serving_.serves_at(clock_.uptime());
  }
  void restart() {
    restart_ = progress_ = clock_.uptime();
    gaps_.clear();
  }

  const sdk::clock& clock_;
  mutable std::mutex mutex_;
  role::broadcast::serving_changed serving_;
  monotonic_time restart_;
  monotonic_time progress_;  ///< The newest sign of progress.
  std::deque<gap> gaps_;     ///< In order, between `restart_` and `progress_`.
};

outage_reader outage_watch::start() {
  if (!log_) {
    log_ = std::make_shared<term_log>(clock_, serving_);
    tick_later();
  }
  return [log = log_] { return log->read(); };
}

void outage_watch::stop() {
  if (log_) std::exchange(log_, nullptr)->set_serving({});
  tick_.reset();
}

void outage_watch::on(const role::broadcast::serving_changed& message) {
  serving_ = message;
  if (log_) log_->set_serving(message);
}

void outage_watch::tick_later() {
  tick_ = timers_.after(outage_tick, [this] {
    const auto running = std::move(tick_);
    const auto previous = std::exchange(oldest_decision_, decisions_.oldest());
    log_->tick(!oldest_decision_ || oldest_decision_ != previous);
    tick_later();
  });
}

}  // namespace troupe::sdk::leader
