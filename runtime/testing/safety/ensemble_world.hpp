/// Simulated servers that form an ensemble, with clients, and what can happen to them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <troupe/sdk/component_type.hpp>
#include <troupe/testing/role_contract.hpp>
#include <troupe/testing/simulation.hpp>

#include "runtime/testing/safety/ensemble_faults.hpp"
#include "runtime/testing/safety/ensemble_members.hpp"
#include "runtime/testing/safety/ensemble_watch.hpp"
#include "runtime/testing/safety/lock_contest.hpp"
#include "runtime/testing/safety/member_operator.hpp"
#include "runtime/testing/safety/workload.hpp"

namespace troupe::test::inline safety {

/// One run: work under faults that overlap; then everything heals, all members must come back,
/// every client must make progress, all trees must become equal, and everything that was ever said
/// must be true together.
class ensemble_world {
public:
  /// `types` are the built-in ones, perhaps with a bug in one of them.
  ensemble_world(std::uint64_t seed, const ensemble_options& options, const sdk::catalog& types);
  ~ensemble_world();

  testing::safety_report run();

private:
  [[nodiscard]] testing::safety_report report(std::vector<std::string> violations) const;
  void watch_tree(compose::plan& plan);
  void make_clients();
  void make_contest();
  void begin_fault();
  void watch_members();
  /// Ends the changes, and has every removed member added again.
  void readmit_all();
  bool wait_for(const std::function<bool()>& what, nanoseconds limit);
  void pass(nanoseconds length);
  [[nodiscard]] bool all_ready() const;
  std::vector<std::string> finish();
  void check_progress();
  void check_final_state();
  void check_trees();
  void check_members();
  [[nodiscard]] std::string describe_all() const;

  testing::simulation simulation_;
  history history_;
  ensemble_watch watch_;
  operator_orders orders_;
  std::map<zxid, quorum_system> voters_;  ///< By the transaction from which they decide.
  const sdk::catalog types_;
  std::deque<sdk::component_type> watched_trees_;  ///< The plans point to them.
  ensemble ensemble_;
  ensemble_faults faults_;
  std::vector<std::unique_ptr<busy_client>> clients_;
  std::unique_ptr<lock_contest> contest_;  ///< Null unless the links are slow.
  const bool has_suspends_;
  const bool has_lagging_learners_;
};

}  // namespace troupe::test::inline safety
