#include "bulk_queue.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace scheduler {

void bulk_queue::push(const run_name& run) {
  if (std::find(runs_.begin(), runs_.end(), run) == runs_.end()) runs_.push_back(run);
}

run_name bulk_queue::pop() {
  TROUPE_CHECK(!runs_.empty(), "a run is taken from an empty bulk queue");
  auto run = std::move(runs_.front());
  runs_.pop_front();
  return run;
}

void bulk_queue::add_call(waiting_call call) {
  push(call.run);
  const auto number = call.number;
  calls_.emplace(number, std::move(call));
}

bool bulk_queue::remove_call(std::uint64_t number) { return calls_.erase(number) > 0; }

std::vector<bulk_queue::waiting_call> bulk_queue::take_calls(const run_name& run) {
  std::vector<waiting_call> taken;
  for (const auto& [number, call] : calls_)
    if (call.run == run) taken.push_back(call);
  for (const auto& call : taken)
    calls_.erase(call.number);
  return taken;
}

}  // namespace scheduler
