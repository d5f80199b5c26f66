/// The calls that wait for a change, by znode.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <troupe/base/check.hpp>
#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::leader {

/// Call ids grow, so a call that waits again keeps its place in the queue.
class wait_queues {
public:
  void add(const txn::wait& at, std::uint64_t call) {
    const bool is_new = queues_[at.path][static_cast<std::size_t>(at.how)].insert(call).second;
    TROUPE_CHECK(is_new, "a call has one place among the waiters");
  }

  void remove(const txn::wait& at, std::uint64_t call) {
    const auto found = queues_.find(at.path);
    const bool was_queued =
        found != queues_.end() && found->second[static_cast<std::size_t>(at.how)].erase(call) == 1;
    TROUPE_CHECK(was_queued, "a parked call is in the queue of the znode that it waits for");
    if (std::ranges::all_of(found->second, &std::set<std::uint64_t>::empty)) queues_.erase(found);
  }

  /// Returns the oldest call that waits for `path` in this way.
  [[nodiscard]] std::optional<std::uint64_t> oldest(std::string_view path, wake how) const {
    const auto found = queues_.find(path);
    if (found == queues_.end()) return std::nullopt;
    const auto& calls = found->second[static_cast<std::size_t>(how)];
    return calls.empty() ? std::nullopt : std::optional{*calls.begin()};
  }

  [[nodiscard]] bool empty() const noexcept { return queues_.empty(); }
  void clear() { queues_.clear(); }

private:
  using waiters = std::array<std::set<std::uint64_t>, 3>;  ///< By `wake`.
  std::map<std::string, waiters, std::less<>> queues_;
};

}  // namespace troupe::sdk::leader
