#include <algorithm>
#include <utility>

#include <caf/sec.hpp>

#include <troupe/adapter/exception_text.hpp>
#include <troupe/base/text.hpp>
#include <troupe/embed/worker_pool.hpp>

#include "runtime/base/adapter/worker_replies.hpp"

namespace troupe::embed {
namespace {

std::string short_error_text(const caf::error& error, std::size_t max_bytes) {
  return std::string{utf8_prefix(adapter::error_text(error), max_bytes)};
}

}  // namespace

worker_pool::worker_pool(caf::actor_config& config, settings options,
                         std::function<caf::actor()> spawn_worker)
    : supervisor(config, std::move(options)), spawn_worker_(std::move(spawn_worker)) {}

void worker_pool::on_exit() {
  spawn_worker_ = nullptr;  // The function may hold handles that refer to this actor.
  idle_.clear();
  jobs_.clear();
  supervisor::on_exit();
}

caf::actor worker_pool::assign_worker(job_id id, std::function<void(std::string)> on_worker_end) {
  if (is_finishing()) return {};
  if (idle_.empty()) {
    auto spawned = spawn_child(spawn_worker_);
    if (!spawned) return {};
    adapter::keep_exception_text(spawned, /*may_print=*/max_error_bytes_ != std::string::npos);
    idle_.push_back(std::move(spawned));
  }
  auto worker = std::move(idle_.front());
  idle_.pop_front();
  jobs_.emplace(id, running_job{worker, std::move(on_worker_end)});
  return worker;
}

bool worker_pool::release_worker(job_id id) {
  const auto job = jobs_.find(id);
  if (job == jobs_.end() || job->second.is_aborted) return false;
  idle_.push_back(std::move(job->second.worker));
  jobs_.erase(job);
  return true;
}

void worker_pool::abort_job(job_id id) {
  const auto job = jobs_.find(id);
  if (job != jobs_.end() && !std::exchange(job->second.is_aborted, true))
    stop_child(job->second.worker.address());
}

void worker_pool::when_interruptible(job_id id, std::function<void()> action) {
  const auto job = jobs_.find(id);
  if (job == jobs_.end()) return action();
  adapter::after_current_handler(*this, job->second.worker, std::move(action));
}

std::string worker_pool::reason_of(const caf::error& error) const {
  if (error == caf::sec::unexpected_response) {
    return "the worker's handler must return queues::handled (in a queue pool), tasks::work_result "
           "(in a task pool), an error or a response promise, but it has returned " +
           adapter::reply_types(home_system(), error);
  }
  return short_error_text(error, max_error_bytes_);
}

void worker_pool::on_child_end(const caf::actor_addr& child, const caf::error& reason) {
  std::erase_if(idle_, [&](const caf::actor& worker) { return worker.address() == child; });
  const auto job = std::ranges::find_if(
      jobs_, [&](const auto& entry) { return entry.second.worker.address() == child; });
  if (job == jobs_.end()) return;
  const auto ended = jobs_.extract(job);
  ended.mapped().on_worker_end(
      formatted("the worker ended without an answer{}; unless the pool has stopped it, check the "
                "worker actor's code",
                reason ? ": " + short_error_text(reason, max_error_bytes_) : std::string{}));
}

}  // namespace troupe::embed
