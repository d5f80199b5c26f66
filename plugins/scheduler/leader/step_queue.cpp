#include "leader/step_queue.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace scheduler {
namespace {

constexpr std::size_t max_steps_per_kind = 64;

template <class Cursor>
Cursor take_step_cursor(std::map<std::string, Cursor>& cursors, const std::string& name) {
  auto found = cursors.extract(name);
  return found.empty() ? Cursor{} : std::move(found.mapped());
}

}  // namespace

void step_queue::add(const loop_step& step) {
  if (step.kind == step_kind::sweep) sweep_cursors_.erase(step.name);
  if (step.kind == step_kind::assign) feed_.wake();
  enqueue(step);
}

bool step_queue::enqueue(const loop_step& step) {
  if (!queued_.insert(step).second) return false;
  queues_.at(static_cast<std::size_t>(step.kind)).push_back(step);
  return true;
}

step_batch step_queue::take(bool single) {
  step_batch batch{{}, defaults_};
  was_large_ = has_any(large_) && (!was_large_ || !has_any(small_));
  if (was_large_) {
    take_in_turn(large_, batch);
  } else if (single) {
    batch.request.timers = batch.request.limits.tasks = 1;
    take_in_turn(small_, batch);
  } else {
    for (std::size_t kind = 0; kind < small_kinds; ++kind)
      for (std::size_t taken = 0; taken < max_steps_per_kind && !queues_.at(kind).empty(); ++taken)
        take_front(kind, batch);
  }
  TROUPE_CHECK(!batch.steps.empty(), "a decision has at least one step");
  return batch;
}

bool step_queue::has_any(const rotation& kinds) const {
  for (auto kind = kinds.first; kind < kinds.end; ++kind)
    if (!queues_.at(kind).empty()) return true;
  return false;
}

void step_queue::take_in_turn(rotation& kinds, step_batch& batch) {
  const auto size = kinds.end - kinds.first;
  for (std::size_t tried = 0; tried < size; ++tried) {
    const auto kind = kinds.first + kinds.turns++ % size;
    if (!queues_.at(kind).empty()) return take_front(kind, batch);
  }
}

void step_queue::take_front(std::size_t kind, step_batch& batch) {
  auto& queue = queues_.at(kind);
  const auto& step = batch.steps.emplace_back(std::move(queue.front()));
  queue.pop_front();
  const auto erased = queued_.erase(step);
  TROUPE_CHECK(erased == 1, "a step is queued only once");
  add_to_request(step, batch.request);
}

void step_queue::add_to_request(const loop_step& step, work& request) {
  switch (step.kind) {
  case step_kind::sweep:
    request.gone.emplace_back(step.name, take_step_cursor(sweep_cursors_, step.name));
    break;
  case step_kind::greet:
    request.came.push_back(step.name);
    break;
  case step_kind::report:
    request.reports.emplace_back(step.name, step.detail);
    break;
  case step_kind::fire:
    request.fire.push_back(step.name);
    break;
  case step_kind::timers:
    request.time = true;
    break;
  case step_kind::assign:
    request.assign = true;
    request.batch = feed_.next_request();
    break;
  case step_kind::preempt:
    request.preempt = true;
    break;
  case step_kind::balance:
    request.balance = true;
    request.balance_after = balance_cursor_;
    break;
  case step_kind::bulk:
    request.bulk = run_name{step.name, step.detail};
    break;
  case step_kind::compact:
    request.compact = step.name;
    request.compact_from = take_step_cursor(compact_cursors_, step.name);
    break;
  }
}

void step_queue::restore(const step_batch& batch) {
  for (const auto& [worker, cursor] : batch.request.gone)
    if (!queued_.contains({step_kind::sweep, worker})) sweep_cursors_[worker] = cursor;
  for (auto step = batch.steps.rbegin(); step != batch.steps.rend(); ++step) {
    auto& queue = queues_.at(static_cast<std::size_t>(step->kind));
    if (!queued_.insert(*step).second) std::erase(queue, *step);
    queue.push_front(*step);
  }
}

void step_queue::add_remainder(const work& request, const work_done& done) {
  // A step that was added during the decision starts over, so it gets no cursor.
  for (const auto& [worker, cursor] : done.gone_again)
    if (enqueue({step_kind::sweep, worker})) sweep_cursors_[worker] = cursor;
  if (done.compact_again && enqueue({step_kind::compact, request.compact}))
    compact_cursors_[request.compact] = done.compact_next;
  for (const auto& [worker, entry] : done.reports_again)
    add({step_kind::report, worker, entry});
  for (const auto& run : done.bulk_runs)
    add({step_kind::bulk, run.job, run.run});
  for (const auto& job : done.over_budget)
    add({step_kind::compact, job});
  if (done.time_again) add({step_kind::timers});
  // The tasks of a run that is stopping may have been ahead of others in their queue.
  if (done.assign_again || request.bulk) add({step_kind::assign});
  if (request.balance) balance_cursor_ = done.balanced;
  if (done.assigned) {
    feed_.confirm(*done.assigned);
    if (done.assigned->has_more) enqueue({step_kind::assign});
  }
}

}  // namespace scheduler
