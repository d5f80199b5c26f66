/// The data versions of one mounted recipe, and the rules for them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <troupe/sdk/mount_board.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/versions/stored_version.hpp"

namespace troupe::sdk::versions {

/// The batch that runs the steps of an upgrade.
inline constexpr const char* upgrade_batch = "sdk.upgrade";

/// Runs the next step of the upgrade that is in progress, if there is one. `steps` begin with that
/// of version 2.
progress continue_upgrade(txn& in, const std::vector<upgrade_step>& steps);

/// Names a member that keeps `mount` from rising to `version`. Empty if there is none.
[[nodiscard]] std::string member_obstacle(const mount_board::members& others,
                                          const std::string& mount, std::uint32_t version);

/// Immutable, so decisions and guards can use it on the tree's thread.
class mount_versions {
public:
  mount_versions(const component_context& context, std::vector<upgrade_step> steps);

  [[nodiscard]] const std::string& mount() const noexcept { return mount_; }
  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] std::uint32_t supported() const noexcept { return supported_; }
  [[nodiscard]] std::uint32_t offered() const noexcept { return offered_; }

  /// Precedes every handler.
  /// @throws decision_refused with `throttled` if the plugin is too old for the data.
  void admit(tree_view& tree) const;
  /// The same for a call, which its gateway repeats while the leader `awaits_handover`.
  void admit_call(tree_view& tree, bool awaits_handover) const;

  /// Says why the version cannot rise above `stored`. Empty if all members offer the next one.
  [[nodiscard]] std::string obstacle(std::uint32_t stored) const;
  /// The members whose plugins cannot run on version `stored`, including this one.
  [[nodiscard]] std::vector<server_id> outdated_members(std::uint32_t stored) const;
  /// Runs a step of the upgrade to `target`, and leaves the rest to a batch. The version rises
  /// together with the first step.
  void upgrade(txn& in, std::uint32_t target) const;

  void publish(std::uint32_t stored) const { board_->set_versions(mount_, supported_, stored); }
  /// Adds the offer, which reaches the other members in this member's report.
  void add_facts(recipe::status_facts& facts) const;

private:
  [[noreturn]] void refuse_outdated(error_code error, std::uint32_t stored) const;

  const std::string mount_, path_;
  const server_id server_;
  const std::shared_ptr<mount_board> board_;
  const std::vector<upgrade_step> steps_;
  const std::uint32_t supported_, offered_;
};

}  // namespace troupe::sdk::versions
