/// Encodes calls of the scheduler for the simulator's host, and decodes their answers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/testing/sim_host.hpp>

#include "core/runs/job.hpp"
#include "core/znodes/layout.hpp"
#include "decisions/sources/jobs.hpp"
#include "decisions/workers/speaking.hpp"

namespace scheduler_tests {

/// The parameters of `await_runs`, for runs of the job "j".
struct await_params {
  std::vector<std::string> add = {}, remove = {};
  std::int64_t timeout_ms = 0;
  std::uint64_t serial = 0;
  bool reset = false;
  std::string waiter = "w";
};

/// The identity of one attempt of a call.
struct call_origin {
  troupe::session_id session = {};
  std::uint64_t native_id = 0;  ///< The request id in the call's options.
  std::uint64_t http_id = 0;    ///< The request id that the gateway derives from a key.
};

/// The parameters of `start_runs`, for the job "j".
struct list_params {
  std::vector<scheduler::run_request> requests;
  call_origin origin = {};
  troupe::identities caller = {};
};

/// Each request returns the number of its call, or zero if `server` has no scheduler now.
class scheduler_caller {
public:
  explicit scheduler_caller(troupe::testing::sim_host& host) : host_(host) {}

  std::uint64_t define(std::uint32_t server, const scheduler::job_definition& job);
  std::uint64_t start(std::uint32_t server, const std::string& job, const std::string& key);
  std::uint64_t submit(std::uint32_t server, const scheduler::run_request& request);
  /// Starts a run of the job "j".
  std::uint64_t start_as(std::uint32_t server, const call_origin& origin, const std::string& key);
  std::uint64_t start_list(std::uint32_t server, const list_params& params);
  std::uint64_t enlist(std::uint32_t server, troupe::session_id session, const std::string& worker,
                       const std::string& record);
  std::uint64_t poll(std::uint32_t server, troupe::session_id session, const std::string& worker,
                     std::int64_t timeout_ms);
  std::uint64_t report(std::uint32_t server, troupe::session_id session, const std::string& worker,
                       const std::string& name, const std::string& text,
                       std::uint32_t start_next = 0);
  std::uint64_t control(std::uint32_t server, troupe::session_id session, std::uint64_t request,
                        std::uint16_t action, const scheduler::task_name& on);
  std::uint64_t once(std::uint32_t server, troupe::session_id session, const std::string& name,
                     std::int64_t slot);
  std::uint64_t await_runs(std::uint32_t server, const await_params& params);
  /// Calls a method with parameters that are no Cap'n Proto message.
  std::uint64_t garbage(std::uint32_t server, std::uint16_t method);

  /// Returns `started` from the results of `start_run`.
  [[nodiscard]] static bool has_started(const troupe::blob& results);
  /// The same for `start_runs`.
  [[nodiscard]] static std::vector<bool> started_of(const troupe::blob& results);
  /// Returns the assignments from an answered `poll`: their texts by name.
  [[nodiscard]] std::map<std::string, std::string> polled(std::uint64_t call) const;
  /// Returns the names of those that have details.
  [[nodiscard]] std::set<std::string> polled_with_details(std::uint64_t call) const;
  /// Returns an answered `await_runs` as lines of "RUN STATE RESULT", without the absent parts.
  [[nodiscard]] std::string awaited(std::uint64_t call) const;
  /// Returns the number of tasks from an answered `control`.
  [[nodiscard]] std::uint32_t controlled(std::uint64_t call) const;
  /// Returns the reply to a `report`, or nothing if the call was refused or lost.
  [[nodiscard]] std::optional<scheduler::hearing> heard(std::uint64_t call) const;
  /// Returns the next tasks from an answered `report`: by name, whether each has started.
  [[nodiscard]] std::map<std::string, bool> next_tasks(std::uint64_t call) const;
  /// Returns from an answered `once` whether the slot is the caller's, and the newest slot.
  [[nodiscard]] std::pair<bool, std::int64_t> granted(std::uint64_t call) const;

private:
  std::uint64_t send(std::uint32_t server, std::uint16_t method, troupe::blob params,
                     troupe::session_id session = {1});
  /// @throws std::logic_error if the call has no answer.
  [[nodiscard]] const troupe::blob& results_of(std::uint64_t call) const;

  troupe::testing::sim_host& host_;
};

}  // namespace scheduler_tests
