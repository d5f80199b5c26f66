#include "methods/start_methods.hpp"

#include <troupe/base/text.hpp>

#include "codec/name_params.hpp"
#include "codec/placement_codec.hpp"
#include "core/runs/start_id.hpp"
#include "decisions/calls/backlog_report.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/sources/start_list.hpp"

namespace scheduler {
namespace {

using start_params = wire::Scheduler::StartRunParams;
using start_results = wire::Scheduler::StartRunResults;
using list_params = wire::Scheduler::StartRunsParams;
using list_results = wire::Scheduler::StartRunsResults;

/// Only an HTTP call has a scope. Outside a session, its request id is unique among all clients.
std::uint64_t start_id_of(const call_context& in) {
  const auto& call = in.call;
  if (call.scope && call.scope != troupe::retry_scope::session) return call.request_id;
  const auto request = call.scope ? call.request_id : in.plan.request_id;
  if (!call.scope && request >= portable_request_bit) return portable_request_id(request, 0);
  if (request == 0 || !call.session) return no_start_id;
  return start_id_in_session(call.session.value, request);
}

/// `run` has the fields of `RunInputs`, and `call` those that apply to all runs of the call.
run_request request_of_run(auto call, auto run, const std::string& user, std::uint64_t start_id) {
  return {.job = job_param(call),
          .inputs = {.key = string_of(run.getKey()),
                     .parameters = string_of(run.getParameters()),
                     .user = user,
                     .priority = run.getPriority(),
                     .allow_empty = run.getAllowEmpty(),
                     .tenant = string_of(run.getTenant()),
                     .start_id = start_id,
                     .placement = placement_of(run)},
          .now = call.getNow(),
          .delay = run.getDelayMs(),
          .start_at = run.getStartAtMs(),
          .from_task = call.getFromTask()};
}

run_request run_request_of(call_context& in, start_params::Reader params) {
  return request_of_run(params, params, calling_user(in), start_id_of(in));
}

std::vector<run_request> run_requests_of(call_context& in, list_params::Reader params) {
  const auto user = calling_user(in);
  const auto call_id = start_id_of(in);
  std::vector<run_request> requests;
  requests.reserve(params.getRuns().size());
  for (const auto run : params.getRuns()) {
    const auto start_id = start_id_in_list(call_id, requests.size());
    requests.push_back(request_of_run(params, run, user, start_id));
  }
  return requests;
}

void put_list_replies(const std::vector<run_reply>& replies, list_results::Builder results) {
  const auto count = static_cast<unsigned>(replies.size());
  results.setAccepted(count);
  auto started = results.initStarted(count);
  auto reused_key = results.initReusedKey(count);
  for (unsigned i = 0; i < count; ++i) {
    started.set(i, replies[i].begun);
    reused_key.set(i, replies[i].reused_key);
  }
}

std::optional<troupe::blob> answer_repeated_list(call_context& in) {
  const auto requests = troupe::sdk::read_params<list_params>(
      in.call.params, [&](auto params) { return run_requests_of(in, params); });
  const auto replies = recall_starts(in.with, requests);
  if (replies.empty()) return std::nullopt;
  return encoded<list_results>([&](auto results) { put_list_replies(replies, results); });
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

void plan_start_list(list_params::Reader params, call_plan& plan) {
  const auto runs = params.getRuns();
  if (runs.size() > max_runs_per_start) {
    throw troupe::sdk::bad_call(
        troupe::formatted("the call has {} runs; at most {} are allowed, so split it", runs.size(),
                          max_runs_per_start));
  }
  std::size_t bytes = 0;
  for (const auto run : runs)
    bytes += run.getKey().size() + run.getTenant().size() + run.getParameters().size();
  if (bytes > max_bytes_per_start) {
    throw troupe::sdk::bad_call(
        troupe::formatted("the keys, tenants and parameters of the call have {} bytes; at most {} "
                          "are allowed, so split it",
                          bytes, max_bytes_per_start));
  }
  plan.starts_run = plan.adds_work = true;
  plan.listed_runs = runs.size();
  plan.list = std::make_shared<list_attempt>();
}

void serve_start_runs(call_context& in, list_params::Reader params, list_results::Builder results) {
  newest_definition(in.with, job_param(params));  // An empty list needs its job too.
  put_list_replies(request_runs(in.with, run_requests_of(in, params), *in.plan.list), results);
}

troupe::blob with_run_names(const troupe::blob& params, const troupe::blob& results) {
  return troupe::sdk::read_params<list_params>(params, [&](auto call) {
    return troupe::sdk::read_params<list_results>(results, [&](auto stored) {
      return encoded<list_results>([&](auto complete) {
        complete.setAccepted(stored.getAccepted());
        complete.setStarted(stored.getStarted());
        complete.setReusedKey(stored.getReusedKey());
        auto names = complete.initRuns(stored.getAccepted());
        const auto runs = call.getRuns();
        for (unsigned i = 0; i < names.size(); ++i)
          names.set(i, text_of(run_of_key(string_of(runs[i].getKey()))));
      });
    });
  });
}

std::optional<troupe::blob> answer_repeated_start(call_context& in) try {
  if (in.plan.list) return answer_repeated_list(in);
  const auto request = troupe::sdk::read_params<start_params>(
      in.call.params, [&](auto params) { return run_request_of(in, params); });
  const auto reply = recall_start(in.with, request);
  if (!reply || !reply->is_certain) return std::nullopt;
  return encoded<start_results>(
      [&](auto results) { put_run_reply(in.with, request.job, *reply, results); });
} catch (const troupe::sdk::bad_call&) {
  return std::nullopt;  // An invalid call has reused the request id of another one.
}

}  // namespace scheduler
