#include "client/worker/input_reader.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/recipe.hpp>

#include "core/runs/cut_result.hpp"

namespace scheduler::worker {
namespace {

using troupe::client::fault;

constexpr std::size_t max_describe_calls = 32;
constexpr auto quick_description = 250 * kj::MILLISECONDS;
constexpr auto input_retry_pause = 200 * kj::MILLISECONDS;

bool is_overload(fault what) {
  return what == fault::throttled || what == fault::too_many || what == fault::too_many_waiting ||
         what == fault::no_answer || what == fault::connection_lost;
}

class input_reader {
public:
  input_reader(std::shared_ptr<task_describer> describer, task_name task)
      : describer_(std::move(describer)), task_(std::move(task)) {}

  kj::Promise<task_inputs> complete(task_inputs details) {
    inputs_ = std::move(details);
    return read_results().then([this] { return std::move(inputs_); });
  }

  kj::Promise<task_inputs> read() {
    return describe(task_.task).then([this](described_task&& task) {
      return complete(std::move(task.inputs));
    });
  }

private:
  kj::Promise<described_task> describe(const std::string& name) {
    return describer_->describe({task_.job, task_.run, name})
        .then([](described_task&& task) -> kj::Promise<described_task> { return kj::mv(task); },
              [this, name](kj::Exception&& error) { return recover(name, error); });
  }

  kj::Promise<described_task> recover(const std::string& name, const kj::Exception& error) {
    const auto problem = troupe::client::problem_of(error);
    if (problem.what == fault::incomplete_result) {
      inputs_.incomplete_upstream = troupe::formatted("{}; then rerun that task", problem.text);
      return described_task{};
    }
    const auto text = troupe::formatted(
        "the worker cannot read the task {}: {}{}", entry_of({task_.job, task_.run, name}),
        problem.text, problem.what == fault::no_auth ? "; check the worker's permissions" : "");
    return kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                         kj::heapString(text.c_str())};
  }

  kj::Promise<void> read_results() {
    auto& unread = inputs_.unread_upstream;
    if (unread.empty()) return kj::READY_NOW;
    const auto count = std::min(unread.size(), max_describe_calls);
    auto reads = kj::heapArrayBuilder<kj::Promise<void>>(count);
    for (; reads.size() < count; unread.pop_back())
      reads.add(read_result(unread.back()));
    return kj::joinPromises(reads.finish()).then([this] { return read_results(); });
  }

  /// A fanned-out task has no result of its own, so its items are read in its place.
  kj::Promise<void> read_result(const std::string& name) {
    return describe(name).then([this, name](described_task&& task) {
      for (std::uint32_t i = 0; i < task.items; ++i)
        inputs_.unread_upstream.push_back(troupe::formatted("{}~{}", name, i));
      if (!task.result) return;
      // Below feature level 9, the call returns an incomplete result too.
      if (const auto reason = incomplete_reason(*task.result, task.is_masked); !reason.empty())
        inputs_.incomplete_upstream = troupe::formatted(
            "the result of the upstream task {} is incomplete: {}; then rerun that task", name,
            reason);
      inputs_.upstream[name] = std::move(*task.result);
    });
  }

  const std::shared_ptr<task_describer> describer_;
  const task_name task_;
  task_inputs inputs_;
};

}  // namespace

task_describer::task_describer(std::shared_ptr<worker_calls> calls, kj::Timer& timer)
    : calls_(std::move(calls)), timer_(timer) {}

kj::Promise<described_task> task_describer::describe(const task_name& task) {
  auto turn = kj::newPromiseAndFulfiller<void>();
  waiting_.push_back(kj::mv(turn.fulfiller));
  admit();
  // A join would ask for the result only after all its calls, so the next ones would never begin.
  return turn.promise.then([this, task] { return call(task); }).eagerlyEvaluate(nullptr);
}

kj::Promise<described_task> task_describer::call(const task_name& task) {
  const auto began = timer_.now();
  return kj::evalNow([&] { return calls_->describe(task); })
      .then(
          [this, began](described_task&& reply) -> kj::Promise<described_task> {
            end_call(began);
            return kj::mv(reply);
          },
          [this, began, task](kj::Exception&& error) -> kj::Promise<described_task> {
            end_call(began);
            if (!is_overload(troupe::client::problem_of(error).what)) return kj::mv(error);
            return timer_.afterDelay(input_retry_pause).then([this, task] {
              return describe(task);
            });
          });
}

void task_describer::end_call(kj::TimePoint began) {
  --in_flight_;
  const bool was_quick = timer_.now() - began < quick_description;
  window_ = std::clamp<std::size_t>(was_quick ? window_ + 1 : window_ / 2, 1, max_describe_calls);
  admit();
}

void task_describer::admit() {
  for (; in_flight_ < window_ && !waiting_.empty(); waiting_.pop_front()) {
    ++in_flight_;
    waiting_.front()->fulfill();
  }
}

kj::Promise<task_inputs> read_inputs(std::shared_ptr<task_describer> describer, task_name task,
                                     std::optional<task_inputs> details) {
  auto reader = kj::heap<input_reader>(std::move(describer), std::move(task));
  auto inputs = details ? reader->complete(std::move(*details)) : reader->read();
  return inputs.attach(kj::mv(reader));
}

}  // namespace scheduler::worker
