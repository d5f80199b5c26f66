#include "methods/start_methods.hpp"

#include "codec/name_params.hpp"
#include "core/runs/start_id.hpp"
#include "decisions/calls/backlog_report.hpp"
#include "decisions/sources/jobs.hpp"

namespace scheduler {
namespace {

using start_params = wire::Scheduler::StartRunParams;
using start_results = wire::Scheduler::StartRunResults;

/// Only an HTTP call has a scope. Outside a session, its request id is unique among all clients.
std::uint64_t start_id_of(const call_context& in) {
  const auto& call = in.call;
  if (call.scope && call.scope != troupe::retry_scope::session) return call.request_id;
  const auto request = call.scope ? call.request_id : in.plan.request_id;
  if (!call.scope && request >= portable_request_bit) return portable_request_id(request, 0);
  if (request == 0 || !call.session) return no_start_id;
  return start_id_in_session(call.session.value, request);
}

run_request run_request_of(call_context& in, start_params::Reader params) {
  return {.job = job_param(params),
          .key = string_of(params.getKey()),
          .parameters = string_of(params.getParameters()),
          .now = params.getNow(),
          .user = calling_user(in),
          .priority = params.getPriority(),
          .allow_empty = params.getAllowEmpty(),
          .tenant = string_of(params.getTenant()),
          .delay = params.getDelayMs(),
          .start_at = params.getStartAtMs(),
          .start_id = start_id_of(in),
          .from_task = params.getFromTask()};
}

void put_run_reply(book& with, const std::string& job, const run_reply& reply,
                   start_results::Builder results) {
  results.setRun(text_of(reply.run));
  results.setBegun(reply.begun);
  results.setReusedKey(reply.reused_key);
  results.setUsedDefault(reply.used_default);
  results.setWaiting(text_of(why_start_waits(with, job, reply.run)));
}

}  // namespace

void serve_start_run(call_context& in, start_params::Reader params,
                     start_results::Builder results) {
  const auto request = run_request_of(in, params);
  put_run_reply(in.with, request.job, request_run(in.with, request), results);
}

std::optional<troupe::blob> answer_repeated_start(call_context& in) try {
  const auto request = troupe::sdk::read_params<start_params>(
      in.call.params, [&](auto params) { return run_request_of(in, params); });
  const auto reply = recall_start(in.with, request);
  if (!reply) return std::nullopt;
  return encoded<start_results>(
      [&](auto results) { put_run_reply(in.with, request.job, *reply, results); });
} catch (const troupe::sdk::bad_call&) {
  return std::nullopt;  // An invalid call has reused the request id of another one.
}

}  // namespace scheduler
