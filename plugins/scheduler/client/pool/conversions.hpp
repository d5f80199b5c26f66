/// Converts between the pool's messages, the scheduler's calls and the `worker_session`.
#pragma once

#include <troupe/base/result.hpp>
#include <troupe/patterns/task_pool.hpp>

#include "client/worker/core/worker_session.hpp"

namespace troupe::tasks::detail {

namespace attempts = ::scheduler::worker;
using ::scheduler::assignment_text;
using ::scheduler::report_text;

result<work_result> without_secrets(const result<work_result>& answer,
                                    const ::scheduler::variables& secrets);
/// Returns the text without secrets, and cut to the size that the scheduler stores.
std::string progress_of(std::string_view text, const ::scheduler::variables& secrets);
report_text report_of(const result<work_result>& answer);
::scheduler::worker_record record_of(const pool_options& options);

register_ to_request(const pool_options& options, const attempts::register_call& call,
                     const std::string& takeover_key);
tasks::report to_request(const pool_options& options, const attempts::report_call& call);
append_logs to_request(const pool_options& options, const attempts::logs_call& call);
std::vector<attempts::received_task> inbox_of(const poll_result& polled);
attempts::report_reply reply_of(const report_result& answer, std::size_t reports);

/// `details` is a `describe_task_result` or a `task_details`.
attempts::task_inputs inputs_of(const auto& details) {
  const auto kept_result =
      details.result_use == "cut" ? attempts::result_use::may_be_cut : attempts::result_use::whole;
  return {.command = details.command,
          .parameters = details.parameters,
          .upstream = {},
          .grace = details.worker_grace.count(),
          .is_lost = details.state == "lost",
          .was_started = details.started,
          .result = details.result_use == "none" ? attempts::result_use::discarded : kept_result,
          .key = details.key,
          .tenant = details.tenant};
}

}  // namespace troupe::tasks::detail
