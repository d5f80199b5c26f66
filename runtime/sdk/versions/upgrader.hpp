/// Raises the data version of a mount while its server leads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "runtime/sdk/versions/mount_versions.hpp"

namespace troupe::sdk::versions {

/// Starts each upgrade, whose further steps are a batch. If that batch stalls, because a step fails
/// or its timer is gone, the upgrader runs the step itself, and reports its error. Exists for
/// one term as leader.
class upgrader {
public:
  /// Gets null after an error.
  using on_reading = std::function<void(const stored_version*)>;

  /// `read` runs a decision that even an outdated plugin may make.
  upgrader(leader_context& actor, std::shared_ptr<const mount_versions> versions,
           std::function<void(on_reading)> read);

  /// The version's znode has changed.
  void changed();
  /// True early in the term, when an outdated leader may still find a member that can serve.
  [[nodiscard]] bool awaits_handover() const noexcept { return awaits_handover_; }
  void add_facts(recipe::status_facts& facts) const;

private:
  void read();
  void review();
  void run_step(std::uint32_t target);
  void step_failed(std::uint32_t target, const std::string& reason);
  void later(nanoseconds delay, std::function<void()> action);

  leader_context& actor_;
  const std::shared_ptr<const mount_versions> versions_;
  const std::function<void(on_reading)> read_;
  std::optional<stored_version> latest_;
  bool is_deciding_ = false;  ///< A decision is in flight, and `next_` does not run.
  std::string failure_;       ///< The error of the step at the present position, or empty.
  timer next_;
  bool awaits_handover_ = true;
  timer handover_deadline_;  ///< Runs only if the plugin is outdated.
};

}  // namespace troupe::sdk::versions
