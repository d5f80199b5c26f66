#include "actors/tree/du_queue.hpp"

#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::tree {

du_queue::du_queue(tree& measured, sdk::timers& timers, std::function<void()> wake)
    : tree_(measured), timers_(timers), wake_(std::move(wake)) {}

void du_queue::add(role::usage::du_request request) {
  if (requests_.size() == max_requests) {
    return request.to.send(
        role::usage::du_report{request.number, error_code::throttled,
                               formatted("this member already has {} requests to measure a "
                                         "subtree; try again later, or ask another member",
                                         max_requests)});
  }
  requests_.push_back(std::move(request));
  schedule();
}

void du_queue::advance() {
  timer_.reset();
  if (requests_.empty()) return;
  const auto& request = requests_.front();
  if (!walk_) {
    if (const node* const top = tree_.committed().find(request.path))
      walk_.emplace(tree_.committed(), tree_.watches(), *top, request.path, request.limit);
  }
  if (!walk_)
    finish({.error = error_code::no_node});
  else if (walk_->advance(steps_per_slice))
    finish({.usage = walk_->take_result()});
  schedule();
}

void du_queue::abort(const std::string& reason) {
  timer_.reset();
  while (!requests_.empty())
    finish({.error = error_code::not_leader, .reason = reason});
}

/// A timer runs after the sockets have had their turn; a message to the actor would not.
void du_queue::schedule() {
  if (!requests_.empty() && !timer_) timer_ = timers_.after(nanoseconds{0}, [this] { wake_(); });
}

void du_queue::finish(role::usage::du_report report) {
  walk_.reset();
  report.number = requests_.front().number;
  requests_.front().to.send(std::move(report));
  requests_.pop_front();
}

}  // namespace troupe::tree
