#include "methods/waiter_sets.hpp"

#include <algorithm>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace scheduler {
namespace {

// Estimates of the heap's use.
constexpr std::size_t bytes_per_waiter = 1'024;
std::size_t awaited_bytes(const awaited_name& name) {
  return 400 + 2 * (name.job.size() + name.run.size() + name.given.size());
}
std::size_t waiting_task_bytes(const std::string& task) { return 400 + task.size(); }

/// Omits the address, because the calls of one client may come through several proxies.
std::string waiter_key(const std::string& client, const std::string& name) {
  return (client.starts_with("ip:") ? "" : client) + "/" + name;
}

}  // namespace

waiter_sets::update waiter_sets::apply(const await_request& request,
                                       const troupe::identities& caller,
                                       troupe::monotonic_time now) {
  const std::lock_guard lock{mutex_};
  const auto client = troupe::charged_client(caller);
  const auto key = waiter_key(client, request.waiter);
  const auto known = by_key_.find(key);
  const bool is_new = known == by_key_.end();
  if (is_new && !request.reset) return {};
  const auto waiter = is_new ? ++last_id_ : known->second;
  if (is_new) {
    by_key_.emplace(key, waiter);
    sets_.emplace(waiter, waiter_set{key, client});
    charge(client, bytes_per_waiter);
  }
  auto& set = sets_.at(waiter);
  set.last_call = now;
  set.caller = caller;
  if (request.reset) {
    for (auto run = set.runs.begin(); run != set.runs.end();)
      run = run->second.serial <= request.serial ? remove_run(waiter, run) : std::next(run);
  }
  for (const auto& name : request.remove) {
    const auto run = set.runs.find(name);
    if (run != set.runs.end() && run->second.serial <= request.serial) remove_run(waiter, run);
  }
  if (auto limit = exceeded_limit(set, request, is_new); !limit.empty()) {
    if (is_new) remove_waiter(waiter);
    return {.exceeded = std::move(limit)};
  }
  for (const auto& added : request.add)
    add_run(waiter, added, request.serial);
  return {waiter};
}

std::string waiter_sets::exceeded_limit(const waiter_set& set, const await_request& request,
                                        bool is_new) const {
  std::size_t runs = set.runs.size(), growth = 0;
  for (const auto& added : request.add) {
    if (!added.waiting_task.empty()) growth += waiting_task_bytes(added.waiting_task);
    if (set.runs.contains(added.name)) continue;
    ++runs;
    growth += awaited_bytes(added.name);
  }
  constexpr const char* advice = "; wait for fewer runs at a time, or poll with describe_run";
  if (runs > limits_.runs)
    return troupe::formatted("a waiter may have at most {} runs{}", limits_.runs, advice);
  const bool leaves_room = bytes_of_client_.at(set.client) + bytes_ + 2 * growth <= limits_.bytes;
  if (leaves_room || (growth == 0 && !is_new)) return {};
  return troupe::formatted(
      "the waits of {} have used up its share of the scheduler's {} MiB for waits{}", set.client,
      limits_.bytes >> 20, advice);
}

void waiter_sets::add_run(id waiter, const await_request::addition& added, std::uint64_t serial) {
  auto& set = sets_.at(waiter);
  const auto [run, is_new] = set.runs.try_emplace(added.name);
  if (is_new) {
    by_run_.emplace(std::pair{added.name, waiter}, &*run);
    charge(set.client, awaited_bytes(added.name));
  }
  run->second.serial = std::max(run->second.serial, serial);
  make_due(set, *run);
  if (!added.name.run.empty() && added.waiting_task.starts_with(added.name.job + ".")) {
    run->second.is_nested = true;
    nested_due_.emplace(added.name, waiter);
  }
  auto& tasks = run->second.waiting_tasks;
  const auto place = std::ranges::lower_bound(tasks, added.waiting_task);
  if (added.waiting_task.empty() || (place != tasks.end() && *place == added.waiting_task)) return;
  tasks.insert(place, added.waiting_task);
  of_handlers_.emplace(added.name, waiter);
  charge(set.client, waiting_task_bytes(added.waiting_task));
}

waiter_sets::entries::iterator waiter_sets::remove_run(id waiter, entries::iterator run) {
  auto& set = sets_.at(waiter);
  const std::pair key{run->first, waiter};
  const auto erased = by_run_.erase(key);
  TROUPE_CHECK(erased == 1, "every awaited run is in the index");
  of_handlers_.erase(key);
  nested_due_.erase(key);
  nested_taken_.erase(key);
  set.due.erase(run->second.marked);
  refund(set.client, awaited_bytes(run->first));
  for (const auto& task : run->second.waiting_tasks)
    refund(set.client, waiting_task_bytes(task));
  const auto next = set.runs.erase(run);
  const auto& job = key.first.job;
  const auto sibling = set.runs.lower_bound({job, {}});
  if (sibling == set.runs.end() || sibling->first.job != job) set.readable_jobs.erase(job);
  return next;
}

void waiter_sets::remove_waiter(id waiter) {
  const auto found = sets_.find(waiter);
  if (found == sets_.end()) return;
  auto& set = found->second;
  for (auto run = set.runs.begin(); run != set.runs.end();)
    run = remove_run(waiter, run);
  refund(set.client, bytes_per_waiter);
  by_key_.erase(set.key);
  sets_.erase(found);
  TROUPE_CHECK(!sets_.empty() || (bytes_ == 0 && by_run_.empty() && of_handlers_.empty()),
               "nothing outlasts the waiters");
}

void waiter_sets::make_due(waiter_set& set, entries::value_type& run) {
  set.due.erase(std::exchange(run.second.marked, ++marks_));
  set.due.emplace(marks_, &run.first);
}

void waiter_sets::charge(const std::string& client, std::size_t bytes) {
  bytes_of_client_[client] += bytes;
  bytes_ += bytes;
}

void waiter_sets::refund(const std::string& client, std::size_t bytes) {
  const auto used = bytes_of_client_.find(client);
  TROUPE_CHECK(used != bytes_of_client_.end() && used->second >= bytes, "a refund has its charge");
  used->second -= bytes;
  bytes_ -= bytes;
  if (used->second == 0) bytes_of_client_.erase(used);
}

void waiter_sets::erase(id waiter) {
  const std::lock_guard lock{mutex_};
  remove_waiter(waiter);
}

void waiter_sets::expire(troupe::monotonic_time now) {
  const std::lock_guard lock{mutex_};
  std::vector<id> idle;
  for (const auto& [waiter, set] : sets_)
    if (!set.call && now - set.last_call >= idle_lifetime) idle.push_back(waiter);
  for (const auto waiter : idle)
    remove_waiter(waiter);
}

std::vector<waiter_sets::id> waiter_sets::mark(const std::string& job, const std::string& run) {
  const std::lock_guard lock{mutex_};
  std::vector<id> waiters;
  for (auto next = by_run_.lower_bound({{job, run}, 0}); next != by_run_.end(); ++next) {
    const auto& [name, waiter] = next->first;
    if (name.job != job || (!run.empty() && name.run != run)) break;
    make_due(sets_.at(waiter), *next->second);
    if (next->second->second.is_nested) nested_due_.insert(next->first);
    waiters.push_back(waiter);
  }
  return waiters;
}

waiter_sets::mark_count waiter_sets::marks() const {
  const std::lock_guard lock{mutex_};
  return marks_;
}

std::vector<awaited_name> waiter_sets::due(id waiter, std::size_t limit) const {
  const std::lock_guard lock{mutex_};
  std::vector<awaited_name> names;
  const auto& all = sets_.at(waiter).due;
  for (auto next = all.begin(); next != all.end() && names.size() < limit; ++next)
    names.push_back(*next->second);
  return names;
}

void waiter_sets::note_active(id waiter, const std::vector<awaited_name>& runs, mark_count began) {
  const std::lock_guard lock{mutex_};
  const auto found = sets_.find(waiter);
  if (found == sets_.end()) return;
  auto& set = found->second;
  for (const auto& name : runs) {
    const auto run = set.runs.find(name);
    if (run == set.runs.end()) continue;
    set.readable_jobs.insert(name.job);
    if (run->second.marked <= began) set.due.erase(std::exchange(run->second.marked, 0));
  }
}

std::vector<std::string> waiter_sets::readable_jobs(id waiter) const {
  const std::lock_guard lock{mutex_};
  const auto& jobs = sets_.at(waiter).readable_jobs;
  return {jobs.begin(), jobs.end()};
}

void waiter_sets::set_call(id waiter, std::optional<waiting_call> call) {
  const std::lock_guard lock{mutex_};
  sets_.at(waiter).call = std::move(call);
}

std::optional<waiting_call> waiter_sets::call_of(id waiter) const {
  const std::lock_guard lock{mutex_};
  const auto found = sets_.find(waiter);
  return found == sets_.end() ? std::nullopt : found->second.call;
}

std::vector<waiter_sets::listener> waiter_sets::listeners(const run_name& run,
                                                          std::size_t limit) const {
  const std::lock_guard lock{mutex_};
  std::vector<listener> found;
  for (auto next = by_run_.lower_bound({{run.job, run.run}, 0});
       next != by_run_.end() && found.size() < limit; ++next) {
    const auto& [name, waiter] = next->first;
    if (name.job != run.job || name.run != run.run) break;
    if (const auto& call = sets_.at(waiter).call) found.push_back({*call, name});
  }
  return found;
}

std::vector<handler_wait> waiter_sets::handler_waits(std::size_t limit) const {
  const std::lock_guard lock{mutex_};
  std::vector<handler_wait> waits;
  for (const auto& key : of_handlers_) {
    for (const auto& task : by_run_.at(key)->second.waiting_tasks) {
      if (waits.size() == limit) return waits;
      waits.push_back({task, {key.first.job, key.first.run}, sets_.at(key.second).caller});
    }
  }
  return waits;
}

std::vector<waiter_sets::nested_check> waiter_sets::take_nested(std::size_t limit) {
  constexpr std::size_t max_tasks = 64;  // Of one run, so that a check reads few znodes.
  const std::lock_guard lock{mutex_};
  std::vector<nested_check> checks;
  while (!nested_due_.empty() && checks.size() < limit) {
    const auto key = *nested_due_.begin();
    nested_due_.erase(nested_due_.begin());
    nested_wait wait{{key.first.job, key.first.run}, {}, sets_.at(key.second).caller};
    const auto prefix = key.first.job + ".";
    for (const auto& task : by_run_.at(key)->second.waiting_tasks)
      if (task.starts_with(prefix) && wait.tasks.size() < max_tasks) wait.tasks.push_back(task);
    nested_taken_.insert(key);
    checks.push_back({key, std::move(wait)});
  }
  return checks;
}

void waiter_sets::note_served(const std::vector<entry_key>& keys) {
  const std::lock_guard lock{mutex_};
  for (const auto& key : keys)
    nested_taken_.erase(key);
}

void waiter_sets::retry_nested() {
  const std::lock_guard lock{mutex_};
  nested_due_.merge(nested_taken_);
}

std::size_t waiter_sets::waiter_count() const {
  const std::lock_guard lock{mutex_};
  return sets_.size();
}

std::size_t waiter_sets::run_count() const {
  const std::lock_guard lock{mutex_};
  return by_run_.size();
}

}  // namespace scheduler
