/// Lets an administrator list and drop a recipe's timers, and delete the data of a removed recipe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/mount_requests.hpp>
#include <troupe/roles/api.hpp>
#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/mount_board.hpp>

#include "actors/gateway/rpc/core/operation.hpp"

namespace troupe::rpc {

[[nodiscard]] const char* audit_name_of(const mount_request& request);

/// Works on the znodes alone, so it needs no running plugin. Each request is one bounded step and
/// leaves no state here, so the client can continue on any member.
class mount_admin {
public:
  /// Both are null in tests without a deployment.
  struct deployment {
    std::shared_ptr<const sdk::mount_board> mounts;
    std::shared_ptr<const sdk::ensemble_clock> time;
  };
  using completion = std::function<void(role::api::reply&&)>;
  using continuation = std::function<void(std::vector<outcome>&)>;
  /// Runs operations as a super user.
  using tree_access = std::function<void(std::vector<operation>, continuation)>;

  mount_admin(deployment known, const sdk::clock& clock, tree_access submit)
      : known_(std::move(known)), clock_(clock), submit_(std::move(submit)) {}

  /// The caller has checked the permission.
  void execute(const timers_request& request, const completion& done);
  void execute(const purge_request& request, const completion& done);

private:
  /// Receives the number of deleted znodes.
  using deletion = std::function<void(std::int64_t)>;

  /// Returns why a member may still need the subtree, or an empty text.
  [[nodiscard]] std::string purge_obstacle(const std::string& path) const;
  /// Deletes one batch below `parent`, which has more descendants than fit into one.
  void delete_below(const std::string& parent, const completion& failed, const deletion& then);
  void delete_subtrees(const std::vector<std::string>& paths, const completion& failed,
                       const deletion& then);

  const deployment known_;
  const sdk::clock& clock_;
  const tree_access submit_;
};

}  // namespace troupe::rpc
