/// The single start and the bulk start share these requests and retries.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include <troupe/base/text.hpp>

#include "client/pool/jobs/client_state.hpp"
#include "core/runs/start_id.hpp"

namespace troupe::tasks::detail {

/// Says what is wrong with the options, if anything is.
std::optional<std::string> invalid_option(const start_options& options);

/// Returns a `start_run` without its job, or a `run_inputs`.
template <class Request>
Request request_of(const start_options& options, const std::string& key) {
  Request request;
  request.key = key;
  request.parameters = options.parameters.value_or("");
  request.priority = options.priority;
  request.allow_empty = options.parameters && options.parameters->empty();
  request.tenant = options.tenant;
  // A negative delay is the rest of a time that has passed.
  request.delay = std::max(options.delay, milliseconds{0});
  request.start_at = options.start_at;
  request.labels = options.labels;
  for (const auto& [label, cost] : options.costs)
    request.costs.push_back({label, cost});
  request.patience = options.patience;
  return request;
}

template <class Request>
struct start_outcome {
  call_result<result_for<Request>> reply;
  bool is_sent = true;
  bool is_in_doubt = false;  ///< The call has failed, and may have taken effect.
};

/// Repeats a request whose outcome is unknown: until the deadline, or else once. The keys make that
/// safe, also in a new session, and the request ids tell the server that it is the same start.
template <class Request>
start_outcome<Request> send_start(job_client_state& state, const Request& request,
                                  const call_limit& limit) {
  auto& session = state.session;
  const auto& deadline = limit.deadline;
  auto attempt = [&, start = state.next_start++, count = std::uint64_t{0}]() mutable {
    return session.call(request, limit, scheduler::portable_request_id(start, count++));
  };
  if (auto unsent = session.connect(limit)) return {.reply = *std::move(unsent), .is_sent = false};
  auto reply = attempt();
  if (reply || !is_in_doubt(reply.error())) return {.reply = std::move(reply)};
  if (!session.is_outage(reply.error()))  // The call was stopped, or the deployment has ended.
    return {.reply = std::move(reply), .is_in_doubt = true};
  if (!deadline) reply = attempt();
  while (deadline && !reply && session.is_outage(reply.error()) &&
         wait_clock::now() + outage_pause < *deadline) {
    std::this_thread::sleep_for(outage_pause);
    reply = attempt();
  }
  if (reply) return {.reply = std::move(reply)};
  if (reply.error().is(client::fault::cancelled))
    return {.reply = std::move(reply), .is_in_doubt = true};
  return {.reply = error_of(client::fault::connection_lost, to_string(reply.error())),
          .is_in_doubt = true};
}

struct single_start {
  call_result<bool> is_new;
  bool is_in_doubt = false;
};

/// Starts `run` with valid options, and explains an error.
single_start start_one(job_client_state& state, const run_handle& run, const start_options& options,
                       const std::stop_token& stop);

}  // namespace troupe::tasks::detail
