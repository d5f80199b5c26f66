/// The znodes of one service, within one transaction.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/txn.hpp>

#include "instance.hpp"
#include "service_cache.hpp"
#include "settings.hpp"

namespace services {

/// The timers. Their key is SERVICE/ID. All but `readmit_timer` are leases of the SDK.
inline constexpr const char* expiry_timer = "expire";
inline constexpr const char* silence_timer = "silence";
inline constexpr const char* readmit_timer = "readmit";
/// While one of these two is pending, a registration of the id begins drained. The first repeats
/// while the drained instance exists, and the second follows its end.
inline constexpr const char* drain_timer = "drain";
inline constexpr const char* drain_end_timer = "drain_end";

/// What all handlers of a mount share.
struct registry {
  shared_settings options;
  std::shared_ptr<service_cache> cache = std::make_shared<service_cache>();
};
using shared_registry = std::shared_ptr<const registry>;

[[nodiscard]] sdk::shared_limit service_limit(const sdk::txn& txn, const settings& options);
/// Whether the recipe has served this znode, and its last instance is gone.
[[nodiscard]] bool is_vacant(const troupe::tree_view::node_facts& service);
/// Whether the service's last instance was deregistered, rather than lost.
[[nodiscard]] bool is_retired(const troupe::tree_view::node_facts& service);

/// Each change of an instance also writes the service's znode, and so gives a new version.
class service_store {
public:
  service_store(sdk::txn& txn, const registry& mount, sdk::znode root)
      : txn_(txn), options_(*mount.options), cache_(*mount.cache), root_(std::move(root)) {}

  [[nodiscard]] const sdk::znode& root() const noexcept { return root_; }
  [[nodiscard]] std::optional<instance> find(const std::string& id);
  /// Refuses the call unless the instance exists and is valid, and the caller has the permission.
  [[nodiscard]] instance open(std::string_view id, troupe::permission wanted);

  /// Replaces an instance with the same id, and keeps its drain and its passed check.
  void add(instance added);
  void save(const instance& changed);
  /// Refuses the call if a client keeps znodes below the instance.
  void remove(const std::string& id);
  /// Removes an instance on purpose. The last one retires the service.
  void deregister(const std::string& id);

  /// Makes later registrations of the id begin drained, or ends that.
  void remember_drain(const std::string& id, bool draining);
  [[nodiscard]] bool remembers_drain(const std::string& id);

  void heartbeat(instance beating);
  /// `reason` is the error of a failing check, and otherwise empty.
  void set_health(instance checked, state health, const std::string& reason);
  /// Returns whether the instance is ejected now. `view` must be current.
  bool report_failure(instance failed, const service_view& view);
  /// Returns the time for which `timer` runs after a heartbeat; zero if it does not apply.
  [[nodiscard]] troupe::milliseconds lease_length(std::string_view timer, const instance& of) const;
  /// Handles one of the timers.
  void fire(std::string_view timer, const std::string& id);
  /// Catches up with the ends of sessions and with ZooKeeper clients. `view` must be current.
  void reconcile(const service_view& view);

private:
  void publish(const std::string& id, bool withheld);
  void expire(instance due);
  void inherit_state(instance& added);
  void restart_timers(const instance& of);
  [[nodiscard]] std::string timer_key(const std::string& id) const;

  sdk::txn& txn_;
  const settings& options_;
  service_cache& cache_;
  const sdk::znode root_;
};

}  // namespace services
