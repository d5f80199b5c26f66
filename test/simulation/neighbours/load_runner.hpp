/// Three simulated members with recipes and small limits, and the loads that run against them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/neighbours/api_client.hpp"

namespace troupe::test::neighbours {

inline constexpr std::size_t change_window_bytes = std::size_t{48} << 10U;

class load_runner {
public:
  /// One round of a load. Rounds count from zero. A failed promise is a violation.
  using round = std::function<kj::Promise<void>(std::size_t number)>;

  /// With an even seed, the queues have `max_mount_bytes`; otherwise only the tree limits them.
  explicit load_runner(std::uint64_t seed);

  [[nodiscard]] testing::sim_ensemble& ensemble() { return ensemble_; }
  [[nodiscard]] api_client& api() { return api_; }
  [[nodiscard]] std::vector<std::string> hosts();

  /// Repeats `step`, with random pauses, until `stop_loads` or its first failure.
  void repeat(const std::string& name, milliseconds max_pause, const round& step);
  /// Runs a task until `cancel_all`. Its failure is a violation.
  void spawn(const std::string& name, kj::Promise<void> task);
  /// Runs until each load has completed `count` more rounds.
  void run_rounds(std::size_t count);
  /// Runs until each load has completed its current round.
  void stop_loads();
  /// Must be called before the objects that the loads use are destroyed.
  void cancel_all() { tasks_.clear(); }

  /// Runs until `done` holds. Throws after a violation, or if that takes too long.
  void await(const std::string& goal, const std::function<bool()>& done);
  /// Runs until the request has succeeded, and returns the response. Throws as `await` does.
  nlohmann::json call(const api_request& request);

private:
  kj::Promise<void> run_from(const std::string& name, milliseconds max_pause, const round& step);

  testing::sim_ensemble ensemble_;
  api_client api_;
  std::map<std::string, std::size_t> rounds_;  ///< The completed rounds of each running load.
  bool stopping_ = false;
  std::string violation_;  ///< The first failure of a task; empty if there is none.
  std::vector<kj::Promise<void>> tasks_;
};

/// Throws `violation` unless `holds`.
void ensure(bool holds, const std::string& violation);

}  // namespace troupe::test::neighbours
