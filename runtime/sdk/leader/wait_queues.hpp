/// The calls that wait with `wake::all` or `wake::one_per_child`, by znode.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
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

/// Orders the waiting calls. It is fixed, so a call that waits again keeps its place.
struct wait_order {
  std::uint64_t arrival = 0;  ///< As in `role::recipe::call`, and so the same at each leader.
  std::uint64_t id = 0;       ///< Of the call.
  friend auto operator<=>(const wait_order&, const wait_order&) = default;
};

class wait_queues {
public:
  void add(const txn::wait& at, wait_order call) {
    const bool is_new = queues_[at.path][index_of(at.how)].insert(call).second;
    TROUPE_CHECK(is_new, "a call has one place among the waiters");
  }

  void remove(const txn::wait& at, wait_order call) {
    const auto found = queues_.find(at.path);
    const bool was_queued =
        found != queues_.end() && found->second[index_of(at.how)].erase(call) == 1;
    TROUPE_CHECK(was_queued, "a parked call is in the queue of the znode that it waits for");
    if (std::ranges::all_of(found->second, &std::set<wait_order>::empty)) queues_.erase(found);
  }

  /// Returns the oldest call that waits for `path` in this way.
  [[nodiscard]] std::optional<std::uint64_t> oldest(std::string_view path, wake how) const {
    const auto found = queues_.find(path);
    if (found == queues_.end()) return std::nullopt;
    const auto& calls = found->second[index_of(how)];
    return calls.empty() ? std::nullopt : std::optional{calls.begin()->id};
  }

  [[nodiscard]] bool empty() const noexcept { return queues_.empty(); }
  void clear() { queues_.clear(); }

private:
  static std::size_t index_of(wake how) {
    TROUPE_CHECK(how != wake::one, "such a call is in `wait_lines`");
    return how == wake::all ? 0 : 1;
  }

  using waiters = std::array<std::set<wait_order>, 2>;
  std::map<std::string, waiters, std::less<>> queues_;
};

}  // namespace troupe::sdk::leader
