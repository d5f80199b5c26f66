#include "actors/storage/wal/job_runner.hpp"

#include <troupe/base/check.hpp>

namespace troupe::storage {

job_runner::job_runner(sdk::ports& ports, actor_source actor)
    : ports_(ports), actor_(std::move(actor)),
      lanes_{ports.workers.new_lane("troupe-log", sdk::priority::normal),
             ports.workers.new_lane("troupe-files", sdk::priority::low),
             ports.workers.new_lane("troupe-reads", sdk::priority::low)} {}

void job_runner::submit(lane on, std::function<void()> job, std::function<void()> done) {
  ++pending_;
  if (on == lane::log) log_jobs_.push_back(ports_.clock.now());
  ports_.workers.run(lanes_[static_cast<std::size_t>(on)], std::move(job),
                     [actor = actor_(), on, done = std::move(done)]() mutable {
                       actor.send(deferred_call{std::move(done), on});
                     });
}

void job_runner::dispose(lane on, std::shared_ptr<void> files) {
  if (files) submit(on, [files = std::move(files)]() mutable { files.reset(); }, [] {});
}

sdk::timer job_runner::after(nanoseconds delay, std::function<void()> call) {
  return ports_.timers.after(
      delay, [actor = actor_(), call = std::move(call)] { actor.send(deferred_call{call}); });
}

void job_runner::deliver(const deferred_call& message) {
  if (message.ends_job) {
    TROUPE_CHECK(pending_ > 0, "each job ends once");
    --pending_;
    if (message.ends_job == lane::log) log_jobs_.pop_front();
  }
  message.call();
}

}  // namespace troupe::storage
