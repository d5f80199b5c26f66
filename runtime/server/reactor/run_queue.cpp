#include "runtime/server/reactor/run_queue.hpp"

#include <algorithm>

namespace troupe::reactor {
namespace {

/// Actors resumed in one event of the loop, and messages that each takes in one go. A turn of the
/// loop stays well under a millisecond with handlers of microseconds.
constexpr std::size_t jobs_per_event = 32;
constexpr std::size_t messages_per_job = 32;
/// A short burst, such as one read, does not pay for the clock.
constexpr std::size_t jobs_per_clock_reading = 4;
/// A request passes several events on its way from a socket to an actor, and each of them would
/// wait for more jobs. Waiting until the loop is idle would let a flood of input starve the actors.
constexpr std::size_t rounds_after_poll = 16;

}  // namespace

run_queue::run_queue(caf::actor_system& system, std::function<void()> wake)
    : sdk::reactor_unit(&system), wake_(std::move(wake)) {}

run_queue::~run_queue() {
  take_foreign();
  for (auto* job : jobs_)
    adapter::release_job(job);
}

void run_queue::exec_later(adapter::job* job) {
  if (std::this_thread::get_id() == home_) {
    jobs_.push_back(job);
    more_.arm();
    return;
  }
  // Wakes under the lock: once the job is taken, the loop may end, and this queue with it, but not
  // before it had the lock after us.
  const std::lock_guard guard{foreign_mutex_};
  foreign_jobs_.push_back(job);
  if (foreign_jobs_.size() == 1) wake_();  // the others find it awake
}

void run_queue::take_foreign() {
  std::vector<adapter::job*> taken;
  {
    const std::lock_guard guard{foreign_mutex_};
    taken.swap(foreign_jobs_);
  }
  if (taken.empty()) return;
  jobs_.insert(jobs_.end(), taken.begin(), taken.end());
  more_.arm();
}

adapter::job* run_queue::next_job() {
  if (random_) {
    std::swap(jobs_.front(), jobs_[random_->below(jobs_.size())]);
  }
  auto* job = jobs_.front();
  jobs_.pop_front();
  return job;
}

void run_queue::resume(adapter::job* job) {
  if (adapter::run_job(job, *this, messages_per_job)) jobs_.push_back(job);
}

void run_queue::run_some() {
  if (rounds_to_skip_ > 0) {
    --rounds_to_skip_;
    return more_.arm();
  }
  const auto limit = random_ ? 1 + random_->below(jobs_per_event) : jobs_per_event;
  for (std::size_t resumed = 1; resumed <= limit && !jobs_.empty(); ++resumed) {
    resume(next_job());
    if (resumed % jobs_per_clock_reading == 0 && poll_if_due()) break;
  }
  if (jobs_.empty())
    next_poll_.reset();
  else
    more_.arm();
}

bool run_queue::poll_if_due() {
  if (clock_ == nullptr || jobs_.empty()) return false;
  const auto now = clock_->now();
  if (!next_poll_) next_poll_ = now + poll_interval;
  if (now < *next_poll_) return false;
  next_poll_ = now + poll_interval;
  poll_();
  rounds_to_skip_ = rounds_after_poll;
  return true;
}

}  // namespace troupe::reactor
