#include "core/calls/turn_monitor.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/znode_path.hpp>

namespace locks {

void turn_monitor::add_call(const std::string& path, call_number call, bool is_semaphore) {
  auto& lock = locks_[path];
  lock.calls.insert(call);
  if (!is_semaphore || std::exchange(lock.is_semaphore, true)) return;
  const auto layout = layout_of(how_, path);
  semaphores_[layout.queue] = semaphores_[layout.leases] = path;
}

void turn_monitor::remove_call(const std::string& path, call_number call) {
  auto* const lock = entry(path);
  if (lock == nullptr || lock->calls.erase(call) == 0 || !lock->calls.empty()) return;
  if (lock->is_semaphore) {
    const auto layout = layout_of(how_, path);
    for (const auto* const parent : {&layout.queue, &layout.leases}) {
      const auto found = semaphores_.find(*parent);
      if (found != semaphores_.end() && found->second == path) semaphores_.erase(found);
    }
  }
  locks_.erase(path);
}

const turn_monitor::watched_lock* turn_monitor::find(const std::string& path) const {
  const auto found = locks_.find(path);
  return found == locks_.end() ? nullptr : &found->second;
}

turn_monitor::watched_lock* turn_monitor::entry(const std::string& path) {
  const auto found = locks_.find(path);
  return found == locks_.end() ? nullptr : &found->second;
}

std::optional<std::string> turn_monitor::changed(const std::string& path, bool deleted,
                                                 troupe::zxid at) {
  auto found = locks_.find(path);  // A semaphore's own data is its number of permits.
  if (found == locks_.end() || !found->second.is_semaphore) {
    const std::string parent{troupe::parent_path(path)};
    const auto semaphore = semaphores_.find(parent);
    found = locks_.find(semaphore == semaphores_.end() ? parent : semaphore->second);
  }
  if (found == locks_.end()) return std::nullopt;
  auto& [lock_path, lock] = *found;
  if (!deleted && !lock.is_semaphore) return std::nullopt;
  lock.paused = false;
  lock.changed = at;
  if (!expected_.contains(lock_path)) return lock_path;
  if (deleted) lock.deferred.push_back({path, at});
  return std::nullopt;
}

void turn_monitor::end_expectation(const std::string& path) {
  const auto found = expected_.find(path);
  if (found != expected_.end() && --found->second == 0) expected_.erase(found);
}

bool turn_monitor::observed(const lock_state& state, troupe::zxid as_of) {
  auto* const lock = entry(state.path);
  if (lock == nullptr) return false;
  lock->failed_looks = 0;
  // A renewal deletes a claim and creates it again, which is no loss.
  for (const auto& name : state.renewed)
    std::erase_if(lock->deferred, [&](const deletion& gone) {
      return gone.at == as_of && gone.node == below(state.path, name);
    });
  if (state.vacant) lock->has_priorities = true;
  return state.vacant;
}

std::vector<std::string> turn_monitor::take_deletions(const std::string& path, troupe::zxid as_of) {
  std::vector<std::string> nodes;
  auto* const lock = entry(path);
  if (lock == nullptr) return nodes;
  const bool more_expected = expected_.contains(path);
  std::erase_if(lock->deferred, [&](const deletion& gone) {
    if (more_expected && gone.at > as_of) return false;
    nodes.push_back(gone.node);
    return true;
  });
  return nodes;
}

void turn_monitor::request_look(const std::string& path) {
  if (auto* const lock = entry(path)) lock->needs_look = true;
}

bool turn_monitor::take_outdated(const std::string& path, troupe::zxid as_of) {
  auto* const lock = entry(path);
  if (lock == nullptr || expected_.contains(path)) return false;
  if (std::exchange(lock->needs_look, false) || lock->changed > as_of) return true;
  lock->changed = {};
  return false;
}

bool turn_monitor::may_look(const std::string& path) const {
  const auto* const lock = find(path);
  return lock != nullptr && !lock->paused && !expected_.contains(path);
}

std::optional<troupe::milliseconds> turn_monitor::pause_after_failure(const std::string& path) {
  constexpr troupe::milliseconds min_pause{20};
  constexpr int max_doublings = 8;
  auto* const lock = entry(path);
  if (lock == nullptr) return std::nullopt;
  lock->paused = true;
  return min_pause * (1 << std::min(lock->failed_looks++, max_doublings));
}

/// The znode that makes a candidate eligible may be outside the mount, so no event announces it.
std::optional<troupe::milliseconds> turn_monitor::pause_for_eligible(const std::string& path,
                                                                     troupe::zxid as_of) {
  auto* const lock = entry(path);
  if (lock == nullptr || !lock->has_priorities || lock->changed > as_of) return std::nullopt;
  lock->paused = true;
  return troupe::milliseconds{500};
}

bool turn_monitor::wake(const std::string& path) {
  auto* const lock = entry(path);
  if (lock == nullptr || !std::exchange(lock->paused, false)) return false;
  // The expected decision may fail, and then reports nothing.
  if (expected_.contains(path)) lock->needs_look = true;
  return true;
}

}  // namespace locks
