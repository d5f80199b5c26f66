/// A leader's requests about the members, on their way through its tree.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/roles/tree.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/broadcast/core/member_rules.hpp"
#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// Lets one change at a time pass. A change lasts from its ruling until its transaction commits.
class member_requests {
public:
  member_requests(server_id self, bool reconfig_enabled)
      : self_(self), reconfig_enabled_(reconfig_enabled) {}

  /// Adds a ruling for each member request in `batch`, which is the tree's `number`th.
  void rule(role::tree::prepare& batch, std::uint64_t number, const zab::member& core,
            monotonic_time now);
  /// Returns the batch that a new leader must prepare to publish its file's members, if any.
  [[nodiscard]] std::optional<role::tree::prepare> publication(const zab::roster& members) const;
  /// Takes the tree's answer to batch `number`. Returns the server to hand over to, or 0.
  [[nodiscard]] server_id prepared(const role::tree::prepared& answer, std::uint64_t number);
  [[nodiscard]] bool is_preparing() const noexcept { return preparing_.has_value(); }

private:
  struct change {
    std::uint64_t batch = 0;
    std::size_t index = 0;
    server_id heir;
  };

  const server_id self_;
  const bool reconfig_enabled_;
  std::optional<change> preparing_;  ///< The tree has not answered it yet.
  zxid proposed_;                    ///< The transaction of the newest change.
  sdk::log_budget rejections_{10, std::chrono::seconds{10}};
};

/// Returns a batch that stores `text` in `/zookeeper/config` without changing who decides.
[[nodiscard]] role::tree::prepare publish_members(std::string text);

}  // namespace troupe::broadcast
