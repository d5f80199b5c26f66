/// Reads the inputs of a task that did not come with its assignment.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>

#include <kj/async.h>
#include <kj/timer.h>

#include "client/worker/codec/worker_calls.hpp"

namespace scheduler::worker {

/// Paces a session's calls of `describe_task`, because their replies delay its pings on a slow
/// link. A quick reply allows one more call in flight, and a slow one halves their number.
class task_describer {
public:
  task_describer(std::shared_ptr<worker_calls> calls, kj::Timer& timer);
  ~task_describer() noexcept = default;

  /// Repeats a call that an overloaded server has refused. The promise must not outlive the object,
  /// and may be dropped only together with all others.
  kj::Promise<described_task> describe(const task_name& task);

private:
  kj::Promise<described_task> call(const task_name& task);
  void end_call(kj::TimePoint began);
  void admit();

  const std::shared_ptr<worker_calls> calls_;
  kj::Timer& timer_;
  std::deque<kj::Own<kj::PromiseFulfiller<void>>> waiting_;
  std::size_t in_flight_ = 0, window_ = 1;
};

/// Reads the task's `details` if they are absent, and then the upstream results.
/// The promise fails with an exception that names the task that could not be read.
kj::Promise<task_inputs> read_inputs(std::shared_ptr<task_describer> describer, task_name task,
                                     std::optional<task_inputs> details);

}  // namespace scheduler::worker
