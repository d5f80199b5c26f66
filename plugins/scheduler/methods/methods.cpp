#include "methods/methods.hpp"

#include <algorithm>

#include <troupe/sdk/typed_recipe.hpp>

#include "codec/job_reader.hpp"
#include "codec/name_params.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/calls/backfill_report.hpp"
#include "decisions/calls/control.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "decisions/runs/deleting.hpp"
#include "decisions/runs/rerun_failed.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/sources/jobs.hpp"
#include "decisions/sources/program_jobs.hpp"
#include "decisions/sources/triggers.hpp"
#include "decisions/workers/restoring.hpp"
#include "methods/codec/result_fields.hpp"
#include "methods/definition_methods.hpp"
#include "methods/query_methods.hpp"
#include "methods/start_methods.hpp"
#include "methods/worker_methods.hpp"

namespace scheduler {
namespace {

namespace sdk = troupe::sdk;
using calls = wire::Scheduler;
using troupe::sdk::bad_call;

// Jobs and runs.

void plan_call(calls::DefineJobParams::Reader params, call_plan& plan) {
  plan.defines_job = plan.needs_admin = true;
  plan.by_program = params.getByProgram();
}

void plan_call(calls::StartRunParams::Reader /*params*/, call_plan& plan) {
  plan.starts_run = true;
}

void plan_call(calls::StartRunsParams::Reader params, call_plan& plan) {
  plan_start_list(params, plan);
}

void serve_backfill(call_context& in, calls::BackfillParams::Reader params,
                    calls::BackfillResults::Builder) {
  backfill(in.with, job_param(params), params.getFromMs(), params.getUntilMs(), params.getAtATime(),
           {params.getNow(), params.getForce(), calling_user(in)});
  // The call itself stores almost nothing, because its runs start later.
  require_quota(in.with, job_param(params));
  constexpr std::size_t min_run_bytes = 512;
  if (!in.with.tree().has_room(in.with.paths().folder("runs"), min_run_bytes)) {
    throw troupe::decision_refused{troupe::error_code::not_read_only,
                                   "a new run would exceed max_mount_bytes, or max_bytes of "
                                   "tree.znode; delete runs or other znodes, or raise that limit",
                                   {in.with.paths().root()}};
  }
}

void serve_check_backfill(call_context& in, calls::CheckBackfillParams::Reader params,
                          calls::CheckBackfillResults::Builder results) {
  const auto report =
      report_backfill(in.with, job_param(params), params.getFromMs(), params.getUntilMs());
  results.setFireTimes(static_cast<std::uint32_t>(report.fire_times));
  put_each(report.existing, results.initExisting(list_size(report.existing)));
  results.setMore(report.more);
  results.setLeftOut(static_cast<std::uint32_t>(report.left_out));
  results.setLeftOutUntilMs(report.left_out_until);
}

void plan_call(calls::RerunParams::Reader params, call_plan& plan) {
  plan.awaits = run_name{job_param(params), run_param(params)};
}

template <class Results>
void put_repair_notes(call_context& in, const run_name& name, Results results) {
  results.setWaiting(text_of(waiting_reason(in.with, name.job, name.run)));
  if (results.getTasks() == 0) return;
  auto followers = followers_of_run(in.with, name.job, name.run);
  std::erase_if(followers, [&](const std::string& follower) {
    return !may_read(in.with.tree(), in.with.paths().job(follower), in.call.who);
  });
  put_texts(results.initFollowers(list_size(followers)), followers);
}

void serve_rerun(call_context& in, calls::RerunParams::Reader params,
                 calls::RerunResults::Builder results) {
  const auto job = job_param(params);
  const auto run = run_param(params);
  remove_if_cut_off(in.with, job, run);
  const auto task = params.getTask().size() > 0 ? task_param(params).task : std::string{};
  const auto tasks =
      rerun(in.with, job, run, {task, params.getLatest(), params.getNow(), calling_user(in)});
  results.setTasks(static_cast<std::uint32_t>(tasks));
  results.setRevision(in.with.run(job, run)->revision);
  results.setNewestRevision(in.with.job(job)->revision);
  put_repair_notes(in, {job, run}, results);
}

void serve_rerun_failed(call_context& in, calls::RerunFailedParams::Reader params,
                        calls::RerunFailedResults::Builder results) {
  const auto runs = rerun_failed(in.with, job_param(params), params.getLatest(), calling_user(in));
  results.setRuns(static_cast<std::uint32_t>(runs));
  results.setEvicted(evicted_failures(in.with, job_param(params)));
}

void plan_call(calls::DeleteBacklogParams::Reader /*params*/, call_plan& plan) {
  plan.needs_admin = true;
}

void serve_delete_backlog(call_context& in, calls::DeleteBacklogParams::Reader params,
                          calls::DeleteBacklogResults::Builder results) {
  std::optional<std::string> tenant;
  if (!params.getAllTenants())
    tenant = string_of(params.getTenant());
  else if (params.getTenant().size() > 0)
    throw bad_call("give either `tenant` or `all_tenants`");
  if (tenant) check_tenant(*tenant);
  results.setRuns(delete_backlog_runs(in.with, job_param(params), tenant));
}

void control_repair(call_context& in, calls::ControlParams::Reader params,
                    calls::ControlResults::Builder results) {
  const run_name name{job_param(params), run_param(params)};
  const rerun_options options{.now = params.getNow(), .user = calling_user(in)};
  results.setTasks(1);
  if (params.getAction() == wire::Action::RERUN)
    results.setTasks(static_cast<std::uint32_t>(rerun(in.with, name.job, name.run, options)));
  else if (params.getAction() == wire::Action::SKIP_TASK)
    skip_task(in.with, task_param(params), options);
  else
    mark_success(in.with, task_param(params), options);
  put_repair_notes(in, name, results);
}

/// The actions on one run or task, and those on a backfill, only use the job.
bool control_needs_admin(calls::ControlParams::Reader params) {
  using wire::Action;
  const auto action = params.getAction();
  if (action == Action::DISMISS_HELD || action == Action::RELEASE_HELD)
    return params.getRun().size() == 0;
  const bool is_about_run = action >= Action::CANCEL_RUN && action <= Action::SET_PRIORITY;
  return !is_about_run && action != Action::DELETE_RUN && action != Action::STOP_BACKFILL;
}

void plan_call(calls::ControlParams::Reader params, call_plan& plan) {
  using wire::Action;
  const auto action = params.getAction();
  plan.needs_admin = control_needs_admin(params);
  if (action == Action::CANCEL_RUN || action == Action::RERUN || action == Action::DELETE_RUN ||
      action == Action::SKIP_TASK || action == Action::MARK_SUCCESS)
    plan.awaits = run_name{job_param(params), run_param(params)};
  if (action == Action::PAUSE_ALL || action == Action::RESUME_ALL) plan.object = {};
}

/// A surplus name shows that the caller has meant a smaller object than the action changes.
void refuse_surplus_names(calls::ControlParams::Reader params) {
  using wire::Action;
  const auto action = params.getAction();
  const bool is_about_all = action == Action::PAUSE_ALL || action == Action::RESUME_ALL;
  const bool is_about_job = action == Action::PAUSE_JOB || action == Action::RESUME_JOB ||
                            action == Action::DELETE_JOB || action == Action::STOP_BACKFILL ||
                            action == Action::HAND_OVER || action == Action::END_RESTORE_WAIT;
  const bool is_about_task = action >= Action::PAUSE_TASK && action <= Action::SET_PRIORITY;
  if ((is_about_all && params.getJob().size() > 0) ||
      ((is_about_all || is_about_job) && params.getRun().size() > 0) ||
      (!is_about_task && params.getTask().size() > 0)) {
    throw bad_call("the call has a `job`, `run` or `task` that its action would ignore; leave that "
                   "out, or choose an action on that object");
  }
}

void serve_control(call_context& in, calls::ControlParams::Reader params,
                   calls::ControlResults::Builder results) {
  using wire::Action;
  const auto one_task = [&] {
    results.setTasks(1);
    return task_param(params);
  };
  if (in.with.tree().has_level(troupe::feature_level::v0_9)) refuse_surplus_names(params);
  // These actions change a run or one of its tasks.
  if (params.getAction() >= Action::CANCEL_RUN && params.getAction() <= Action::SET_PRIORITY)
    remove_if_cut_off(in.with, job_param(params), run_param(params));
  switch (params.getAction()) {
  case Action::PAUSE_ALL:
    return pause_all(in.with, true);
  case Action::RESUME_ALL:
    return pause_all(in.with, false);
  case Action::PAUSE_JOB:
    return pause_job(in.with, job_param(params), true);
  case Action::RESUME_JOB:
    return pause_job(in.with, job_param(params), false);
  case Action::DELETE_JOB:
    return results.setTasks(delete_job(in.with, job_param(params)));
  case Action::HAND_OVER:
    return hand_over_job(in.with, job_param(params));
  case Action::STOP_BACKFILL:
    return stop_backfill(in.with, job_param(params));
  case Action::DISMISS_HELD:
    return results.setTasks(dismiss_held_runs(
        in.with, job_param(params), params.getRun().size() > 0 ? run_param(params) : "",
        params.getAllHeld() ? held_scope::all : held_scope::booked));
  case Action::RELEASE_HELD:
    return results.setTasks(release_held_runs(in.with, job_param(params),
                                              params.getRun().size() > 0 ? run_param(params) : ""));
  case Action::END_RESTORE_WAIT:
    return end_restore_wait(in.with, job_param(params));
  case Action::CANCEL_RUN:
    return cancel_all(in.with, job_param(params), run_param(params));
  case Action::DELETE_RUN:
    return delete_run(in.with, job_param(params), run_param(params));
  case Action::RERUN:
  case Action::SKIP_TASK:
  case Action::MARK_SUCCESS:
    return control_repair(in, params, results);
  case Action::PAUSE_TASK:
    return pause_task(in.with, one_task());
  case Action::RESUME_TASK:
    return resume_task(in.with, one_task());
  case Action::CANCEL_TASK:
    return cancel_task(in.with, one_task());
  case Action::SET_PRIORITY:
    if (params.getTask().size() == 0)
      return results.setTasks(
          set_run_priority(in.with, {job_param(params), run_param(params)}, params.getPriority()));
    return set_priority(in.with, one_task(), params.getPriority());
  }
  throw bad_call("this server does not know the action; choose another, or upgrade the server");
}

void plan_call(calls::SetPoolParams::Reader /*params*/, call_plan& plan) {
  plan.needs_admin = true;
}

void plan_call(calls::DeletePoolParams::Reader /*params*/, call_plan& plan) {
  plan.needs_admin = true;
}

void serve_set_pool(call_context& in, calls::SetPoolParams::Reader params,
                    calls::SetPoolResults::Builder) {
  const auto pool = string_of(params.getPool());
  // Only a new named pool is new work. An operator must be able to limit all jobs in a full tree.
  if (is_name(pool) && !in.with.tree().node(in.with.paths().pool(pool)))
    in.with.tree().spare_reserve();
  pool_change change;
  if (params.getLimit() > 0) change.limit = params.getLimit();
  if (params.getPaused()) change.paused = true;
  for (const auto setting : params.getReset()) {
    if (setting == wire::PoolSetting::LIMIT) change.limit = params.getLimit();
    if (setting == wire::PoolSetting::PAUSED) change.paused = params.getPaused();
  }
  change_pool(in.with, pool, change);
}

void serve_delete_pool(call_context& in, calls::DeletePoolParams::Reader params,
                       calls::DeletePoolResults::Builder) {
  delete_pool(in.with, string_of(params.getPool()));
}

void serve_run_once(call_context& in, calls::RunOnceParams::Reader params,
                    calls::RunOnceResults::Builder results) {
  const auto reply = run_once(in.with, string_of(params.getName()), params.getSlot(),
                              in.call.session, in.call.who);
  // Only a new name is new work.
  auto& tree = in.with.tree();
  const auto record = tree.node(in.with.paths().once(string_of(params.getName())));
  if (record && record->stat.czxid == tree.next_zxid()) tree.spare_reserve();
  results.setMine(reply.mine);
  results.setNewest(reply.newest);
}

void plan_call(calls::RunOnceParams::Reader params, call_plan& plan) {
  plan.object = {"once", string_of(params.getName())};
}

// Queries.

void plan_call(calls::ListRunsParams::Reader /*params*/, call_plan& plan) {
  plan.object.is_list = plan.object.name.empty();
}

void plan_call(calls::ListJobsParams::Reader /*params*/, call_plan& plan) {
  plan.object.is_list = true;
}

void plan_call(calls::ListWaitingParams::Reader /*params*/, call_plan& plan) {
  plan.object.is_list = true;
}

void plan_call(calls::ListWorkersParams::Reader /*params*/, call_plan& plan) {
  plan.object = {"workers", {}, true};
}

void plan_call(calls::ListPoolsParams::Reader /*params*/, call_plan& plan) {
  plan.object = {"pools", {}, true};
}

void plan_call(calls::AwaitRunsParams::Reader params, call_plan& plan) {
  plan.object.is_list = true;
  plan.await_change = std::make_shared<const await_request>(await_request_of(params));
}

void serve_await_runs(call_context& in, calls::AwaitRunsParams::Reader,
                      calls::AwaitRunsResults::Builder results) {
  in.checks = check_runs(in.with, *in.plan.awaited_runs, in.call.who, results);
}

// Workers.

void plan_call(calls::PollParams::Reader params, call_plan& plan) {
  plan.polling_worker = checked_name("worker", params.getWorker());
  plan.cursor = string_of(params.getCursor());
  if (!plan.cursor.empty() && params.getKnown().size() > 0)
    throw bad_call("give either `known` or `cursor`");
  // An inbox has at most 10,000 entries, so a longer list differs from it in any case.
  for (const auto name : params.getKnown())
    if (plan.known.size() <= 10'000) plan.known.insert(string_of(name));
}

void plan_call(calls::DrainWorkerParams::Reader params, call_plan& plan) {
  plan.needs_admin = true;
  plan.ends_drain = !params.getDraining();
}

void plan_call(calls::ReportParams::Reader params, call_plan& plan) {
  plan.reports = params.getReports().size();
  if (plan.reports > 256) throw bad_call("a call may have at most 256 reports; split it");
}

sdk::recipe_method in_snake_case(sdk::recipe_method method) {
  for (const char c : std::exchange(method.name, {}))
    method.name +=
        c >= 'A' && c <= 'Z' ? std::string{'_', static_cast<char>(c - 'A' + 'a')} : std::string{c};
  return method;
}

template <class Params, class Results, class Handler>
served_call typed_method(sdk::request_function<calls::Client, Params, Results> method, right needs,
                         Handler handler) {
  const auto make_plan = [](const troupe::blob& bytes) {
    return sdk::read_params<Params>(bytes, []([[maybe_unused]] auto params) {
      call_plan plan;
      plan.adds_work = std::is_same_v<Params, calls::DefineJobParams> ||
                       std::is_same_v<Params, calls::StartRunParams> ||
                       std::is_same_v<Params, calls::BackfillParams>;
      if constexpr (requires { params.getCall(); }) {
        plan.request_id = params.getCall().getRequestId();
        plan.timeout_ms = params.getCall().getTimeoutMs();
      }
      if constexpr (requires { params.getJob().cStr(); })
        plan.object.name = string_of(params.getJob());
      if constexpr (requires { params.getJob().getTasks(); })
        plan_definition(params.getJob(), plan);
      if constexpr (requires { params.getWorker(); })
        plan.object = {"workers", string_of(params.getWorker())};
      // The pool without a name limits all jobs.
      if constexpr (requires { params.getPool(); })
        if (const auto pool = string_of(params.getPool()); !pool.empty() && pool != all_tasks)
          plan.object = {"pools", pool};
      if constexpr (requires { plan_call(params, plan); }) plan_call(params, plan);
      return plan;
    });
  };
  const auto run = [handler](call_context& in) {
    return sdk::read_params<Params>(in.call.params, [&](auto params) {
      return encoded<Results>([&](auto results) { handler(in, params, results); });
    });
  };
  const bool writes = needs != right::to_look && !std::is_same_v<Params, calls::PollParams> &&
                      !std::is_same_v<Params, calls::CheckJobParams>;
  const bool keeps_results = writes && (needs == right::to_control || needs == right::to_run_once);
  return {
      in_snake_case(sdk::detail::method_of(method)), needs, writes, keeps_results, make_plan, run};
}

}  // namespace

const std::vector<served_call>& scheduler_methods() {
  static const std::vector<served_call> all{
      typed_method(&calls::Client::defineJobRequest, right::to_control, serve_define_job),
      typed_method(&calls::Client::startRunRequest, right::to_control, serve_start_run),
      typed_method(&calls::Client::startRunsRequest, right::to_control, serve_start_runs),
      typed_method(&calls::Client::backfillRequest, right::to_control, serve_backfill),
      typed_method(&calls::Client::controlRequest, right::to_control, serve_control),
      typed_method(&calls::Client::rerunRequest, right::to_control, serve_rerun),
      typed_method(&calls::Client::checkJobRequest, right::to_control, serve_check_job),
      typed_method(&calls::Client::checkBackfillRequest, right::to_look, serve_check_backfill),
      typed_method(&calls::Client::setPoolRequest, right::to_control, serve_set_pool),
      typed_method(&calls::Client::deletePoolRequest, right::to_control, serve_delete_pool),
      typed_method(&calls::Client::runOnceRequest, right::to_run_once, serve_run_once),
      typed_method(&calls::Client::describeRunRequest, right::to_look, serve_describe_run),
      typed_method(&calls::Client::describeTaskRequest, right::to_look, serve_describe_task),
      typed_method(&calls::Client::describeJobRequest, right::to_look, serve_describe_job),
      typed_method(&calls::Client::listRunsRequest, right::to_look, serve_list_runs),
      typed_method(&calls::Client::listJobsRequest, right::to_look, serve_list_jobs),
      typed_method(&calls::Client::listWorkersRequest, right::to_look, serve_list_workers),
      typed_method(&calls::Client::listWaitingRequest, right::to_look, serve_list_waiting),
      typed_method(&calls::Client::listPoolsRequest, right::to_look, serve_list_pools),
      typed_method(&calls::Client::listTasksRequest, right::to_look, serve_list_tasks),
      typed_method(&calls::Client::readResultsRequest, right::to_look, serve_read_results),
      typed_method(&calls::Client::readLogRequest, right::to_look, serve_read_log),
      typed_method(&calls::Client::awaitRunsRequest, right::to_look, serve_await_runs),
      typed_method(&calls::Client::rerunFailedRequest, right::to_control, serve_rerun_failed),
      typed_method(&calls::Client::deleteBacklogRequest, right::to_control, serve_delete_backlog),
      typed_method(&calls::Client::drainWorkerRequest, right::to_control, serve_drain_worker),
      typed_method(&calls::Client::registerRequest, right::to_work, serve_register),
      typed_method(&calls::Client::pollRequest, right::of_own_worker, serve_poll),
      typed_method(&calls::Client::appendLogsRequest, right::of_own_worker, serve_append_logs),
      typed_method(&calls::Client::reportRequest, right::of_own_worker, serve_report)};
  return all;
}

}  // namespace scheduler
