/// The calls that wait for a change, by znode.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::typed {

/// Call numbers grow, so a call that waits again keeps its place in the queue.
class wait_queues {
public:
  void add(const txn::wait& at, std::uint64_t call) {
    auto& queue = queues_[at.path];
    (at.how == wake::all ? queue.all : queue.one).insert(call);
  }

  void remove(std::string_view path, std::uint64_t call) {
    const auto found = queues_.find(path);
    if (found == queues_.end()) return;
    found->second.all.erase(call);
    found->second.one.erase(call);
    if (found->second.all.empty() && found->second.one.empty()) queues_.erase(found);
  }

  /// Removes and returns the calls that a change of `path` wakes. With `wake::one`, only the next
  /// of those that take turns.
  std::vector<std::uint64_t> take(std::string_view path, wake which) {
    const auto found = queues_.find(path);
    if (found == queues_.end()) return {};
    std::vector<std::uint64_t> woken;
    if (which == wake::all) woken.assign(found->second.all.begin(), found->second.all.end());
    if (!found->second.one.empty()) woken.push_back(*found->second.one.begin());
    for (const auto call : woken)
      remove(path, call);
    return woken;
  }

  void clear() { queues_.clear(); }

private:
  struct waiters {
    std::set<std::uint64_t> all, one;
  };
  std::map<std::string, waiters, std::less<>> queues_;
};

}  // namespace troupe::sdk::typed
