/// Simulated ensembles of several shapes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/quorum.hpp>
#include <troupe/sdk/component_type.hpp>
#include <troupe/testing/simulation.hpp>

#include "runtime/server/compose/plan.hpp"

namespace troupe::test::inline safety {

enum class ensemble_shape : std::uint8_t {
  three,
  five,
  three_and_observer,
  three_and_two_observers,
  three_groups,  ///< hierarchical quorum: {1 2 3} {4} {5}
};
struct ensemble_options {
  ensemble_shape shape = ensemble_shape::three;
  bool snapshots = false;  ///< logs are short, and who was away for long is given a snapshot
  bool leases = false;     ///< the leader may answer without a round
  bool no_commit_delay = false;  ///< Writes never wait for a larger batch.
  bool full_disks = true;  ///< A full disk is among the faults.
  bool reconfigures = false;  ///< Operators change the members.
  std::string components = {};  ///< As in `testing::composition`.
  std::string plugins = {};
  bool has_slow_links = false;  ///< Delays grow on the links, and clients contend for locks.
  bool has_suspends = false;    ///< Machines are suspended. Needs `has_slow_links`.
  bool has_lagging_learners = false;  ///< Delays aim at learners. Needs `has_slow_links`.
};
ensemble_options options_of_seed(std::uint64_t seed);
/// Whether the members have the built-in broadcast and peer links, and no proxy of those.
bool can_reconfigure(const ensemble_options& options, const sdk::catalog& types);
/// Whether the members have the built-in broadcast and sessions, and no proxy of those.
bool has_builtin_sessions(const ensemble_options& options, const sdk::catalog& types);

/// One machine of the ensemble.
struct ensemble_member {
  server_id id;
  std::string name;  ///< what others connect to; it means a host, which may change
  compose::plan plan;
  compose::plan single_plan;  ///< A single server with the same id and data directory.
  testing::sim_server* server = nullptr;
  int starts = 0;  ///< so far
  int moves = 0;   ///< to other hosts so far
  std::optional<std::string> excuse =
      {};                       ///< a word in the reason with which it may stop by itself
  bool full = false;            ///< its disk
  bool slow = false;            ///< its disk, since it was started
  bool stop_noted = false;      ///< that it stopped by itself
  bool lost_directory = false;  ///< and has not been given everything since
  bool damaged = false;         ///< its history, and it is not known to be made up for
  bool foreign = false;         ///< It runs on the data directory of another ensemble.
};

/// The machines, down at first, and who of them may decide.
struct ensemble {
  std::vector<ensemble_member> members;
  std::vector<std::string> client_hosts;
  quorum_system voters;
  bool full_disks = true;  ///< As in `ensemble_options`.
  bool has_wal = true;     ///< The disks hold the files of `storage.wal`, which checks can read.

  /// Whether the disk of this member has its promise of `epoch`, or a later one.
  [[nodiscard]] static bool promised(const ensemble_member& who, std::uint32_t epoch);
  /// Whether it counts as a member by what its disk says.
  [[nodiscard]] static bool is_member(const ensemble_member& who);
  [[nodiscard]] bool quorum_promised(std::uint32_t epoch, const quorum_system& of) const;
};

/// Adds the machines to `world`; their names mean their hosts. `types` outlives what is made.
ensemble make_ensemble(testing::simulation& world, const ensemble_options& options,
                       const sdk::catalog& types);

}  // namespace troupe::test::inline safety
