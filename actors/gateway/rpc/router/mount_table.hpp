/// The recipes of this member, and which of their capabilities are still valid.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/roles/recipe.hpp>

#include "actors/gateway/rpc/router/failed_recipes.hpp"
#include "actors/gateway/rpc/router/recipe_messages.hpp"

namespace troupe::rpc {

/// A recipe numbers its capabilities from the start when it restarts or its member comes to lead.
/// Each such period is a *generation*, with a random number that its capabilities carry.
class mount_table {
public:
  explicit mount_table(std::function<std::uint64_t()> random) : random_(std::move(random)) {}

  /// Adds a recipe, or replaces its earlier instance. `leads`: this member is the leader.
  void add(const role::recipe::mounted& recipe, bool leads);
  void remove(const std::string& mount, bool leads);
  void clear() { recipes_.clear(); }
  void set_failed(role::failures::changed lists, std::string_view host) {
    failed_.replace(std::move(lists), host);
  }
  /// This member has gained or lost the lead.
  void begin_generations();
  void set_epoch(std::uint32_t epoch);
  /// The recipe has given a capability to a client of this gateway.
  void note_capability(const std::string& mount);

  [[nodiscard]] bool contains(const std::string& mount) const { return recipes_.contains(mount); }
  /// Returns the mount at or above `path`, or null.
  [[nodiscard]] const std::string* mount_of(std::string_view path) const;
  /// Includes the configured recipes that are not running, without an actor.
  [[nodiscard]] std::vector<role::recipe::mounted> list() const;
  [[nodiscard]] const failed_recipes& failed() const noexcept { return failed_; }
  /// The recipe must be mounted.
  [[nodiscard]] const role::recipe::actor& recipe(const std::string& mount) const;
  /// Returns zero if no recipe is mounted there.
  [[nodiscard]] std::uint64_t generation(const std::string& mount) const;
  /// Changes whenever the capabilities of this gateway's clients may have become invalid.
  [[nodiscard]] std::uint64_t era() const noexcept { return era_; }
  /// Returns the error for a call that this member cannot run as the leader.
  [[nodiscard]] std::optional<role::recipe::answered> refusal(const std::string& mount,
                                                              recipe_capability target) const;

private:
  struct instance {
    role::recipe::mounted info;
    std::uint64_t generation = 0;
    bool gave_capabilities = false;
  };

  const std::function<std::uint64_t()> random_;
  std::map<std::string, instance> recipes_;
  failed_recipes failed_;
  std::uint32_t epoch_ = 0;
  std::uint64_t era_ = 0;
};

}  // namespace troupe::rpc
