/// The users of this machine that have loopback privileges.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace troupe {

/// The user ids of `node.local_admins`. A reload replaces them while gateways on other threads read
/// them.
class local_admins {
public:
  using user_ids = std::vector<std::uint32_t>;

  explicit local_admins(user_ids ids) { replace(std::move(ids)); }

  void replace(user_ids ids) { ids_.store(std::make_shared<const user_ids>(std::move(ids))); }

  [[nodiscard]] bool contains(std::uint32_t id) const {
    const auto ids = ids_.load();
    return std::ranges::contains(*ids, id);
  }

private:
  std::atomic<std::shared_ptr<const user_ids>> ids_;
};

}  // namespace troupe
