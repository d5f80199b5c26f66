#include "client/pool/jobs/await_set.hpp"

namespace troupe::tasks::detail {
namespace {

constexpr std::size_t max_changes = 1'000;
constexpr milliseconds waiting_call_time{30'000};

}  // namespace

void await_set::add(const wait_pointer& wait) {
  const run_key key{wait->run.job, wait->run.run};
  wait->began = serial_;
  wanted_[key].insert(wait);
  if (state_ == leader_state::unknown) return;
  to_add_[key].insert(wait->run.waiting_task);
  to_remove_.erase(key);
}

void await_set::remove(const wait_pointer& wait) {
  const run_key key{wait->run.job, wait->run.run};
  const auto found = wanted_.find(key);
  if (found == wanted_.end() || found->second.erase(wait) == 0 || !found->second.empty()) return;
  wanted_.erase(found);
  to_add_.erase(key);
  if (state_ != leader_state::unknown) to_remove_.insert(key);
}

void await_set::finish(const wait_pointer& wait, call_result<run_end> outcome) {
  remove(wait);
  if (wait->outcome) return;
  wait->outcome = std::move(outcome);
  wait->ended.notify_one();
}

std::vector<await_set::wait_pointer> await_set::waits() const {
  std::vector<wait_pointer> all;
  for (const auto& run : wanted_)
    all.insert(all.end(), run.second.begin(), run.second.end());
  return all;
}

void await_set::add_again(const run_key& key) {
  for (const auto& wait : wanted_.at(key))
    to_add_[key].insert(wait->run.waiting_task);
}

await_runs await_set::take_changes() {
  await_runs request{.waiter = waiter_, .serial = ++serial_};
  while (!to_remove_.empty() && request.remove.size() < max_changes) {
    const auto key = to_remove_.extract(to_remove_.begin());
    request.remove.push_back({key.value().first, key.value().second});
  }
  while (!to_add_.empty() && request.add.size() < max_changes) {
    auto& [key, waiting_tasks] = *to_add_.begin();
    request.add.push_back(
        {key.first, key.second, waiting_tasks.extract(waiting_tasks.begin()).value()});
    if (waiting_tasks.empty()) to_add_.erase(to_add_.begin());
  }
  return request;
}

std::optional<await_runs> await_set::next_change() {
  if (wanted_.empty()) return std::nullopt;
  if (state_ != leader_state::unknown) {
    // Otherwise the next waiting call carries the changes.
    return has_waiting_call_ && !to_add_.empty() ? std::optional{take_changes()} : std::nullopt;
  }
  to_remove_.clear();
  for (const auto& run : wanted_)
    add_again(run.first);
  auto request = take_changes();
  request.reset = true;
  last_reset_ = request.serial;
  state_ = leader_state::resetting;
  return request;
}

std::optional<await_runs> await_set::next_waiting_call() {
  if (wanted_.empty() || state_ != leader_state::current) return std::nullopt;
  auto request = take_changes();
  request.wait = waiting_call_time;
  has_waiting_call_ = true;
  return request;
}

bool await_set::on_reply(const await_runs& sent, const call_result<await_runs_result>& reply) {
  if (sent.wait.count() != 0) has_waiting_call_ = false;
  if (!reply || reply->unknown_waiter) {
    if (sent.serial < last_reset_) return true;
    state_ = leader_state::unknown;
    return reply.ok();
  }
  if (sent.reset) state_ = leader_state::current;
  for (const auto& ended : reply->ended)
    on_ended(sent, ended);
  return true;
}

void await_set::on_ended(const await_runs& sent, const ended_run& ended) {
  const run_key key{ended.job, ended.run};
  const auto found = wanted_.find(key);
  if (found == wanted_.end()) {
    to_remove_.insert(key);
    return;
  }
  // The run may have been missing only before a later wait's start.
  const bool ends_later_waits = sent.wait.count() != 0 && ended.summary;
  for (const auto& wait : std::set{found->second})
    if (wait->began < sent.serial || ends_later_waits) finish(wait, run_end{ended});
  if (wanted_.contains(key)) add_again(key);
}

}  // namespace troupe::tasks::detail
