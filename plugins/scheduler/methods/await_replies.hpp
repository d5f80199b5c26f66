/// Reads the parameters of `await_runs`, and writes its replies.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "decisions/nodes/book.hpp"
#include "methods/codec/result_fields.hpp"
#include "methods/waiter_sets.hpp"

namespace scheduler {

/// Throws `bad_call`. An invalid name of a job or run is no error, so that it fails only its wait.
await_request await_request_of(wire::Scheduler::AwaitRunsParams::Reader params);

/// What a decision has found out about awaited runs.
struct run_checks {
  std::vector<awaited_name> active = {};
  std::size_t ended = 0;  ///< The runs in the reply.
};

/// Checks `runs` in order, until the reply or the decision's budget is full.
run_checks check_runs(book& with, const std::vector<awaited_name>& runs,
                      const troupe::identities& caller,
                      wire::Scheduler::AwaitRunsResults::Builder results);

/// The results of waiting calls by their numbers. They are valid once the decision commits.
using await_answers = std::map<std::uint64_t, troupe::blob>;

/// Answers the calls that wait for the runs that this decision has ended, after `with` has
/// committed. It stops at a limit; the other calls then read their runs themselves.
await_answers answer_awaits(book& with, const std::vector<run_name>& ended,
                            const waiter_sets& waiters);

troupe::blob reply_without_runs(bool unknown_waiter);

}  // namespace scheduler
