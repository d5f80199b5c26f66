#include "methods/definition_methods.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/masked_url.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "codec/capnp_bytes.hpp"
#include "codec/job_changes.hpp"
#include "codec/job_reader.hpp"
#include "codec/name_params.hpp"
#include "core/cron/portable_schedule.hpp"
#include "core/runs/new_schedule.hpp"
#include "core/runs/unused_keys.hpp"
#include "decisions/archive/past_size.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/announcing.hpp"
#include "decisions/sources/jobs.hpp"
#include "decisions/sources/program_jobs.hpp"

namespace scheduler {
namespace {

namespace sdk = troupe::sdk;
using calls = wire::Scheduler;
using troupe::sdk::bad_call;

void normalize_schedule(std::string& schedule_text, std::string& zone) {
  if (const auto error = move_zone_prefix(schedule_text, zone)) throw bad_call(error->message);
  schedule_text = portable_schedule(std::move(schedule_text));
}

/// A job learns of the runs of the jobs that it follows, and takes places in its pools.
void require_references(call_context& in, const job_definition& job) {
  auto& tree = in.with.tree();
  for (const auto& followed : job.follows)
    if (const auto path = in.with.paths().job(followed); is_name(followed))
      tree.require(path, tree.node(path) ? path : "", troupe::permission_read, in.call.who);
  for (const auto& task : job.tasks)
    if (!task.needs.pool.empty())
      tree.require(in.with.paths().pool(task.needs.pool), {}, troupe::permission_read, in.call.who);
}

/// A stored definition keeps its meaning, so only a changed one gets the higher default.
void raise_max_backoffs(book& with, job_definition& job) {
  if (has_stored_keys(with, job)) return;
  for (auto& task : job.tasks)
    raise_default_max_backoff(task.retry);
}

/// Leaves the other errors of a definition to `check_definition`.
void refuse_unused_keys(book& with, const job_definition& job) {
  if (!with.tree().has_level(troupe::feature_level::v0_9) || has_stored_keys(with, job)) return;
  const auto problem = problem_of_unused_keys(job);
  if (!problem.empty() && check_new_job(job)) throw bad_call(problem);
}

void imply_repeat_dst(book& with, job_definition& job) {
  if (implies_repeat_dst(job) && !has_stored_keys(with, job)) job.repeat_dst = true;
}

void refuse_misleading_schedule(book& with, const job_definition& job) {
  if (job.schedule.empty() || !with.tree().has_level(troupe::feature_level::v0_9) ||
      has_stored_keys(with, job))
    return;
  if (const auto problem = problem_of_new_schedule(job); !problem.empty()) throw bad_call(problem);
  const auto when = parse_schedule(job.schedule, {}, false);
  if (!when || !std::holds_alternative<single_schedule>(*when) || next_after(*when, with.now()))
    return;
  // A job whose time has passed can still change its other keys.
  const auto* const record = is_name(job.name) ? with.job(job.name) : nullptr;
  if (record == nullptr || newest_definition(with, job.name).schedule != job.schedule)
    throw bad_call("schedule: the time of @at is in the past, so the job would never fire; write "
                   "a future time");
}

/// A client of the JSON interface, such as the console, only has the masked URL of a webhook. So
/// the mask stands for the stored URL in a definition that changes `tenant_limit` and nothing else.
void unmask_webhook(book& with, job_definition& job) {
  const auto* const record =
      !job.on_failure.webhook.empty() && is_name(job.name) ? with.job(job.name) : nullptr;
  if (record == nullptr || record->deleted) return;
  const auto* const known = readable_definition(with, job.name, record->revision);
  if (known == nullptr || known->job.overlap.tenant_limit == job.overlap.tenant_limit) return;
  auto shown = known->job;
  shown.overlap.tenant_limit = job.overlap.tenant_limit;
  shown.on_failure.webhook = troupe::masked_url(shown.on_failure.webhook);
  if (shown == job) job.on_failure.webhook = known->job.on_failure.webhook;
}

job_definition definition_param(call_context& in, wire::Job::Reader from) {
  auto job = job_of(from);
  if (!job) {
    throw bad_call("the job uses a rule or policy that this server does not know; remove it, or "
                   "upgrade the server");
  }
  unmask_webhook(in.with, *job);
  normalize_schedule(job->schedule, job->zone);
  require_references(in, *job);
  raise_max_backoffs(in.with, *job);
  imply_repeat_dst(in.with, *job);
  refuse_unused_keys(in.with, *job);
  refuse_misleading_schedule(in.with, *job);
  return std::move(*job);
}

/// Variables, payloads and schedules also decide what a command does, so the whole definition
/// needs the privilege.
void require_privilege_for_commands(call_context& in, const job_definition& job) {
  if (std::ranges::all_of(job.tasks, [](const auto& task) { return task.command.empty(); })) return;
  sdk::require_privilege(
      in.with.tree(), in.call, in.with.paths().job(job.name),
      troupe::formatted("storing a `command` in job \"{}\"", job.name.substr(0, 80)));
}

/// Asks the policy directly, so that the mode `audit-only` logs no denial.
bool may_redefine(call_context& in, const std::string& job) {
  auto& tree = in.with.tree();
  const auto path = in.with.paths().job(job);
  const auto acl_allows = [&](const std::string& node) {
    return tree.allows_object({}, node, troupe::permission_write, in.call.who);
  };
  return (tree.policy().mode() == troupe::access_mode::off ||
          tree.policy().would_grant(in.call.who, troupe::grant_admin, path)) &&
         acl_allows(in.with.paths().folder("jobs")) && acl_allows(path);
}

void put_revision(std::uint32_t revision, calls::DefineJobResults::Builder results) {
  results.setRevision(revision);
  results.setKeepsCommands(true);
  results.setKeepsResultModes(true);
  results.setKeepsUniqueKeys(true);
}

/// The errors of a full job advise other limits, so such a change may use the reserve above a full
/// quota or tree. The size of the job's revisions bounds what repeated changes can take there.
bool only_changes_limits(book& with, job_definition before, const job_definition& job) {
  constexpr std::size_t max_revision_bytes = 256 << 10;
  before.overlap = job.overlap;
  before.days_kept = job.days_kept;
  before.unique_keys = job.unique_keys;
  return before == job && estimate_children(with, with.paths().job(job.name)) <= max_revision_bytes;
}

/// Returns 0 for a job that does not exist.
std::uint32_t current_revision(book& with, const std::string& job) {
  const auto* const record = is_name(job) ? with.job(job) : nullptr;
  return record == nullptr ? 0 : record->revision;
}

}  // namespace

void plan_definition(wire::Job::Reader job, call_plan& plan) {
  auto schedule_text = string_of(job.getSchedule());
  plan.zone = string_of(job.getZone());
  normalize_schedule(schedule_text, plan.zone);
  plan.object.name = string_of(job.getName());
  const auto action = job.getOnFailure();
  plan.announces_failures = action.getWebhook().size() > 0 || action.getQueue().size() > 0 ||
                            action.getTopic().size() > 0 || action.getJob().size() > 0 ||
                            action.getReceiver().size() > 0;
}

void serve_check_job(call_context& in, calls::CheckJobParams::Reader params,
                     calls::CheckJobResults::Builder /*results*/) {
  const auto job = definition_param(in, params.getJob());
  if (is_new_definition(in.with, job)) {
    demand_right(in.with.tree(), in.with.paths(), in.call.who, right::to_administer,
                 in.plan.object);
    in.needs_admin = true;
    require_privilege_for_commands(in, job);
  }
  std::vector<std::string> pending;
  for (const auto name : params.getPending())
    pending.push_back(checked_name("job", name));
  check_definition(in.with, job, pending, in.call.who);
  check_failure_action(in.with, job, in.call.who, pending);
}

void serve_define_job(call_context& in, calls::DefineJobParams::Reader params,
                      calls::DefineJobResults::Builder results) {
  const auto job = definition_param(in, params.getJob());
  if (is_new_definition(in.with, job)) require_privilege_for_commands(in, job);
  const auto before = current_revision(in.with, job.name);
  const auto revision = params.getByProgram() ? define_by_program(in.with, job, in.call.who)
                                              : define_job(in.with, job, in.call.who);
  put_revision(revision, results);
  store_failure_action(in.with, job, in.call.who);
  if (before == 0 || !only_changes_limits(in.with, in.with.definition(job.name, before).job, job))
    in.with.tree().spare_reserve();
  if (before == 0 || before == revision) return;
  in.with.seen.redefinitions.push_back(
      {job.name, revision, calling_user(in),
       describe_changes(in.with.definition(job.name, before).job,
                        in.with.definition(job.name, revision).job)});
}

std::optional<troupe::blob> answer_identical_definition(call_context& in) {
  auto job = sdk::read_params<calls::DefineJobParams>(
      in.call.params, [](auto params) { return job_of(params.getJob()); });
  if (!job) return std::nullopt;
  normalize_schedule(job->schedule, job->zone);  // The call's plan has checked the schedule.
  raise_max_backoffs(in.with, *job);
  imply_repeat_dst(in.with, *job);
  const auto revision = identical_revision(in.with, *job, in.call.who);
  if (!revision) return std::nullopt;
  if (!in.plan.by_program && (is_new_definition(in.with, *job) || may_redefine(in, job->name)))
    return std::nullopt;
  return encoded<calls::DefineJobResults>([&](auto results) { put_revision(*revision, results); });
}

}  // namespace scheduler
