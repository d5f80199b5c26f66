/// The calls that wait for a change, by znode.
#pragma once

#include <algorithm>
#include <array>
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
    queue[static_cast<std::size_t>(at.how)].insert(call);
  }

  void remove(std::string_view path, std::uint64_t call) {
    const auto found = queues_.find(path);
    if (found == queues_.end()) return;
    for (auto& calls : found->second)
      calls.erase(call);
    if (std::ranges::all_of(found->second, &std::set<std::uint64_t>::empty)) queues_.erase(found);
  }

  /// Removes and returns the calls that wait for `path` in this way: all of them for `wake::all`,
  /// otherwise the oldest.
  std::vector<std::uint64_t> take(std::string_view path, wake how) {
    const auto found = queues_.find(path);
    if (found == queues_.end()) return {};
    const auto& calls = found->second[static_cast<std::size_t>(how)];
    if (calls.empty()) return {};
    std::vector<std::uint64_t> woken(calls.begin(),
                                     how == wake::all ? calls.end() : std::next(calls.begin()));
    for (const auto call : woken)
      remove(path, call);
    return woken;
  }

  [[nodiscard]] bool empty() const noexcept { return queues_.empty(); }
  void clear() { queues_.clear(); }

private:
  using waiters = std::array<std::set<std::uint64_t>, 3>;  ///< By `wake`.
  std::map<std::string, waiters, std::less<>> queues_;
};

}  // namespace troupe::sdk::typed
