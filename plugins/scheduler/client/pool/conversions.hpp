/// Converts between the pool's messages, the scheduler's calls and the `attempt_table`.
#pragma once

#include <troupe/base/result.hpp>
#include <troupe/patterns/task_pool.hpp>

#include "client/worker/core/attempt_table.hpp"

namespace troupe::tasks::detail {

namespace attempts = ::scheduler::worker;
using ::scheduler::assignment_text;
using ::scheduler::report_text;

result<work_result> without_secrets(const result<work_result>& answer,
                                    const ::scheduler::variables& secrets);
/// Returns the text without secrets, and cut to the size that the scheduler stores.
std::string progress_of(std::string_view text, const ::scheduler::variables& secrets);
report_text report_of(const result<work_result>& answer);
/// @param record has what `attempt_table::update_record` sets.
register_ registration_of(const pool_options& options, ::scheduler::worker_record record,
                          const std::string& takeover_key);
report_info to_request(const attempts::outgoing_report& outgoing);
assignment_text to_entry(const assignment& received);

/// `details` is a `describe_task_result` or a `task_details`.
attempts::task_inputs inputs_of(const auto& details) {
  // A lost attempt may have started in an earlier session, so it must not start again.
  const bool is_lost = details.state == "lost";
  const auto kept_result =
      details.result_use == "cut" ? attempts::result_use::may_be_cut : attempts::result_use::whole;
  return {.command = details.command,
          .parameters = details.parameters,
          .upstream = {},
          .grace = details.worker_grace.count(),
          .state = is_lost ? ::scheduler::task_state::lost : ::scheduler::task_state::assigned,
          .was_started = is_lost || details.state == "running",
          .result = details.result_use == "none" ? attempts::result_use::discarded : kept_result,
          .key = details.key,
          .tenant = details.tenant};
}

}  // namespace troupe::tasks::detail
