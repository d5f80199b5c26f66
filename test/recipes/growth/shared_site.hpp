/// Three members with all recipes and access control, and what an administrator sees of them.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/accidents/status_probe.hpp"

namespace troupe::test::growth {

/// Every function throws std::runtime_error if the simulation cannot continue.
class shared_site {
public:
  struct status {
    std::set<std::string> findings;              ///< As "COMPONENT FINDING".
    std::map<std::string, std::uint64_t> sizes;  ///< Of the leader's tree and tables.
  };

  /// `changed` has options as in mix.txt, by component. They replace that file's line, or add a
  /// mount: `PREFIX_queues` is another one of queues.
  explicit shared_site(std::uint64_t seed, const std::map<std::string, std::string>& changed = {});

  [[nodiscard]] testing::sim_ensemble& ensemble() noexcept { return ensemble_; }
  [[nodiscard]] const sdk::recipe_schema& schema(const std::string& component);
  /// Ends all faults, and waits for a stable leader.
  void heal();
  /// Lets another member lead. Sessions survive.
  void replace_leader();
  /// Pauses all members meanwhile, so that days pass quickly. Call `heal` next.
  void skip(nanoseconds time);

  /// Does what `troupe auth apply` does for a team.
  void add_team(const std::string& name, std::size_t quota_bytes);
  /// Returns the start of a range that no other team uses.
  std::uint64_t reserve_request_ids() noexcept { return ++request_ranges_ << 32U; }
  /// Returns the identities of a caller with a new token.
  std::vector<identity> log_in(const std::string& user, milliseconds lifetime);

  [[nodiscard]] std::string list_users() {
    return administer({.what = access_op::action::list_users});
  }
  [[nodiscard]] status read_status();
  /// Without /zookeeper.
  [[nodiscard]] std::set<std::string> all_paths();
  [[nodiscard]] std::optional<zxid> creation_of(const std::string& path);

private:
  [[nodiscard]] testing::sim_client& admin() { return ensemble_.client(3); }
  std::string administer(const access_op& op);

  std::array<accidents::status_probe, 3> probes_;
  testing::sim_ensemble ensemble_;
  std::map<std::string, sdk::recipe_schema> schemas_;
  std::uint64_t request_ranges_ = 0;
};

}  // namespace troupe::test::growth
