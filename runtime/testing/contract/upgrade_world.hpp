/// A `contract_world` whose members change between two releases of the recipe.
#pragma once

#include <cstdint>
#include <set>

#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {

/// One release of a recipe, as a running server describes it.
struct examined_release {
  [[nodiscard]] static examined_release of(const recipe_contract& release);

  recipe_contract contract;
  sdk::recipe_schema schema;
  std::uint32_t data_version = 1;
};

/// Begins with the new release on all members, held at the data version of the old one. Every
/// function throws std::runtime_error if the check cannot continue.
class upgrade_world {
public:
  /// The releases must outlive the world.
  upgrade_world(const examined_release& older, const examined_release& newer, std::uint64_t seed);

  [[nodiscard]] contract_world& calls() noexcept { return world_; }

  /// Restarts these members with the old release, under faults.
  void roll_back(const std::set<std::uint32_t>& members);
  /// Restarts all members with the new release, under faults, and waits for its data version.
  void upgrade();
  /// Stores the next data version as if its upgrade had begun and had converted nothing.
  void begin_conversion();

  /// Whether a member has the old release, and that knows the call's method and parameters.
  [[nodiscard]] bool old_release_takes(const contract_call& call) const;
  /// Lets a member with that release lead and answer. With `interrupt`, the leader of a first
  /// attempt crashes.
  contract_reply send(const contract_call& call, bool to_old_release, bool interrupt);
  /// Crashes the leader, and restarts it when another member leads.
  void replace_leader();

private:
  void restart_with(const recipe_contract& release, const std::set<std::uint32_t>& members);
  void elect(bool old_release);
  void heal();

  const examined_release &older_, &newer_;
  contract_world world_;
  sim_ensemble& ensemble_;
  std::set<std::uint32_t> old_members_;
};

}  // namespace troupe::testing
