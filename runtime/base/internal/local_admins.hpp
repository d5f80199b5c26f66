/// The users of this machine that have loopback privileges.
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

namespace troupe {

/// The user ids of `node.local_admins`. A reload replaces them, and gateways on any thread read
/// them.
class local_admins {
public:
  explicit local_admins(std::vector<std::uint32_t> ids) : ids_(std::move(ids)) {}

  void replace(std::vector<std::uint32_t> ids) {
    const std::scoped_lock lock{mutex_};
    ids_ = std::move(ids);
  }

  [[nodiscard]] bool contains(std::uint32_t id) const {
    const std::scoped_lock lock{mutex_};
    return std::ranges::contains(ids_, id);
  }

private:
  mutable std::mutex mutex_;
  std::vector<std::uint32_t> ids_;
};

}  // namespace troupe
