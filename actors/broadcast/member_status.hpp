/// A member's view of its ensemble, for operators and monitoring.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/peer.hpp>

#include "actors/broadcast/core/zab/member.hpp"
#include "actors/broadcast/serving_state.hpp"

namespace troupe::broadcast {

/// Keeps the members that are shown, and makes the inspection and the status report. `core` is null
/// until the history is recovered.
class member_status {
public:
  using entries = std::vector<std::pair<std::string, std::string>>;

  member_status(server_id self, bool uses_lease) : self_(self), uses_lease_(uses_lease) {}

  void show(const role::peer::membership& members);
  /// Shows and logs the committed members if they have changed. Returns true if so.
  [[nodiscard]] bool show_committed(const zab::roster& members);
  /// Keeps the election's reason for having no leader. It is empty if the election gives none.
  void set_obstacle(std::string reason) { obstacle_ = std::move(reason); }

  [[nodiscard]] role::broadcast::inspection inspect(std::uint64_t token, const zab::member* core,
                                                    const serving_state& serving,
                                                    monotonic_time now) const;
  /// `view` is the result of `inspect`.
  [[nodiscard]] entries report(const role::broadcast::inspection& view, const zab::member* core,
                               const serving_state& serving, const zab::ensemble_tag& tag,
                               std::size_t unresolved_writes) const;

private:
  [[nodiscard]] std::string waiting_for(const zab::overview& overview) const;

  const server_id self_;
  const bool uses_lease_;
  std::string obstacle_;
  zxid version_;  ///< Of `voters_` and `observers_`; 0 for the deployment file's members.
  std::vector<std::pair<server_id, std::string>> voters_, observers_;  ///< With their addresses.
  member_list members_;  ///< The same members, with their weights and groups.
};

}  // namespace troupe::broadcast
