/// One server's view of the quarantines (docs/extend/plugin-faults.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/operation.hpp>
#include <troupe/base/time.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::sdk {

struct fault_notice;

namespace quarantine {
class fault_history;
struct fault_record;
struct recipe_profile;
}  // namespace quarantine

/// Tells a recipe that the board's history has changed.
struct quarantine_changed {};

/// Combines the faults in the znode `quarantine_path` with those that only this server knows so
/// far. It is a part of the `fault_board`. Every function may be called on any thread.
class quarantine_board {
public:
  /// `is_stored` tells whether the znode has the record, with fewer flags.
  using record_filter = std::function<bool(const quarantine::fault_record&, bool is_stored)>;
  /// The effect of `troupe recipe resume`.
  struct resumption {
    std::string mount;
    std::string document;  ///< JSON with the quarantines that the write ends.
    /// For a super user. It fails if the znode has changed meanwhile. Unset if no fault is known.
    std::optional<write_op> write;
  };

  quarantine_board();

  /// Takes the znode's data from the tree, before any handler runs against that state.
  /// @param version is unset if the znode does not exist.
  void set_replicated(std::string_view data, std::optional<std::int32_t> version);
  /// The tree's `decision_watchdog`, which bounds how long a stall can still become a hang.
  void set_decision_limit(nanoseconds limit) noexcept { decision_limit_ = limit; }
  [[nodiscard]] nanoseconds decision_limit() const noexcept { return decision_limit_; }
  /// Both take effect before they return.
  void add(const fault_notice& notice);
  void add(const quarantine::fault_record& record);

  /// Returns the JSON of `GET /v1/quarantines`.
  [[nodiscard]] std::string list(wall_time now) const;
  /// Returns nothing if no running recipe has this component name or mount.
  [[nodiscard]] std::optional<resumption> plan_resume(std::string_view name, wall_time now) const;

  // ---------------------------------------------------------------- for recipes

  /// The board does not keep the listener alive.
  void attach(std::shared_ptr<const quarantine::recipe_profile> recipe,
              const handle<quarantine_changed>& listener);
  void detach(const quarantine::recipe_profile& recipe);
  /// False unless a fault may restrict a handler. It takes no lock.
  [[nodiscard]] bool has_open_faults() const noexcept { return has_open_faults_.load(); }
  [[nodiscard]] std::shared_ptr<const quarantine::fault_history> history() const;
  [[nodiscard]] bool is_replicated(const fault_notice& notice) const;
  /// Returns the write that adds the selected local records to the znode, unless it has them all.
  [[nodiscard]] std::optional<write_op> plan_replication(const record_filter& selected) const;

private:
  using shared_history = std::shared_ptr<const quarantine::fault_history>;
  struct attached_recipe {
    std::shared_ptr<const quarantine::recipe_profile> profile;
    caf::weak_actor_ptr listener;
  };

  /// Rebuilds `combined_`, releases the lock and notifies the recipes.
  void publish(std::unique_lock<std::mutex> lock);
  [[nodiscard]] write_op write_of(const quarantine::fault_history& wanted) const;

  mutable std::mutex mutex_;
  shared_history replicated_;            ///< Never null, like the other two histories.
  std::optional<std::int32_t> version_;  ///< Of the znode; unset if it does not exist.
  shared_history local_;                 ///< Only records that add something to `replicated_`.
  shared_history combined_;
  std::atomic<bool> has_open_faults_ = false;
  std::atomic<nanoseconds> decision_limit_{nanoseconds{0}};
  std::map<std::string, attached_recipe> recipes_;  ///< By mount.
};

}  // namespace troupe::sdk

TROUPE_MESSAGE(troupe::sdk::quarantine_changed)
