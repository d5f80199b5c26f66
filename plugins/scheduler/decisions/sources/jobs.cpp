#include "decisions/sources/jobs.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "codec/job_codec.hpp"
#include "codec/record_codec.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/nodes/tenant_counts.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/runs/ending.hpp"
#include "decisions/runs/start_times.hpp"
#include "decisions/sources/equal_parameters.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

void check_room_for_job(book& with, const troupe::identities& caller) {
  if (!has_share_of(with.tree(), with.paths(), "jobs", most_jobs, caller)) {
    refuse(error_code::quota_exceeded,
           troupe::formatted(
               "there are {} jobs, the limit of a mount: delete some, or mount another scheduler",
               most_jobs));
  }
}

void check_key(const std::string& key) {
  if (is_key(key)) return;
  refuse(error_code::bad_arguments,
         troupe::formatted("\"{}\" is not a valid key; use UTF-8 text of 1 to {} bytes",
                           troupe::utf8_prefix(key, 80), max_key_bytes));
}

/// A tenant that only looks like another one would get turns of its own, and escape its deletion.
bool has_invisible_bytes(std::string_view tenant) {
  return tenant.starts_with(' ') || tenant.ends_with(' ') ||
         std::ranges::any_of(tenant,
                             [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; });
}

void check_backlog_options(book& with, const run_request& request) {
  check_tenant(request.inputs.tenant);
  if (has_invisible_bytes(request.inputs.tenant) &&
      with.tree().has_level(troupe::feature_level::v0_9)) {
    refuse(error_code::bad_arguments,
           "the tenant has a control character, or a space at one of its ends; remove that");
  }
  if (request.delay == 0 && request.start_at == 0) return;
  if (request.now || (request.delay != 0 && request.start_at != 0))
    refuse(error_code::bad_arguments, "give only one of a delay, a start time and `now`");
  if (request.delay < 0 || request.delay > max_duration || request.start_at < 0 ||
      request.start_at > with.now() + max_duration) {
    refuse(error_code::bad_arguments,
           "the delay or start time is negative, or over ten years ahead; both are milliseconds");
  }
}

void check_placement(book& with, const run_request& request) {
  const auto& placement = request.inputs.placement;
  if (placement.empty()) return;
  const auto problem = problem_of_placement(placement, newest_definition(with, request.job));
  if (!problem.empty()) refuse(error_code::bad_arguments, "the run " + problem);
  with.tree().require_level(troupe::feature_level::v0_9, "a run with labels, costs or patience");
}

/// The job's newest revision has another `tenant_limit` than the one before.
void apply_tenant_limit(book& with, const std::string& job, std::uint32_t previous_limit) {
  if (previous_limit > 0) return reset_tenant_limit(with, job);
  for (const auto& name : active_runs(with, job, max_active_limit)) {
    const auto* run = readable_run(with, job, name);
    if (run != nullptr && !run->is_postponed()) count_for_tenant(with, job, name, run->tenant);
  }
}

/// Whether the request passes the job's other runs.
bool is_immediate(const overlap_rules& rules, const run_request& request) {
  const bool has_start_time = request.delay != 0 || request.start_at != 0;
  return request.now ||
         (request.from_task && rules.policy != overlap_policy::allow && !has_start_time);
}

bool may_join_line(const overlap_rules& rules, const run_request& request) {
  return rules.backlog > 0 &&
         (rules.policy == overlap_policy::allow || !is_immediate(rules, request));
}

[[noreturn]] void refuse_at_limit(book& with, const run_request& request) {
  const auto& rules = newest_definition(with, request.job).overlap;
  if (may_join_line(rules, request)) {
    const auto limit = std::to_string(rules.most_active + rules.backlog);
    const auto* const cure =
        rules.backlog < max_backlog ? ", or raise `backlog`, up to 1000000" : "";
    refuse_as_full(request.job,
                   troupe::formatted("reached its limit of {} unfinished runs (max_active {} and "
                                     "backlog {}); try again when some have ended, add workers{}",
                                     limit, rules.most_active, rules.backlog, cure));
  }
  std::string cure;
  if (rules.most_active < max_active_limit)
    cure = troupe::formatted(", or raise the limit, up to {}", max_active_limit);
  if (rules.backlog == 0) cure += ", or give the job a `backlog`";
  refuse_as_full(
      request.job,
      troupe::formatted(
          "reached its limit of {}{} (max_active); try again when fewer runs are active{}",
          rules.most_active, rules.most_active == 1 ? " active run" : " active runs", cure));
}

enum class key_place : std::uint8_t { free, runs, backlog, history };

struct key_status {
  key_place place = key_place::free;     ///< Where the run that holds the key is.
  std::uint64_t start_id = no_start_id;  ///< Of that run.
  bool was_used = false;                 ///< The key is free, and an earlier run had it.
  bool is_cancelled = false;             ///< The key's newest run was cancelled.
};

key_status look_up_key(book& with, const std::string& job, const std::string& run) {
  const auto* const record = with.run(job, run);
  bool is_cancelled =
      record != nullptr && (record->state == run_state::cancelled ||
                            (record->state == run_state::active && record->withdrawn));
  if (record != nullptr && current_run(with, job, run) != nullptr)
    return {.place = key_place::runs, .start_id = record->start_id, .is_cancelled = is_cancelled};
  if (trigger_of(with, job).backlog.size() > 0 && !with.job(job)->deleted) {
    if (const auto waiting = find_in_backlog(with, job, run))
      return {key_place::backlog, waiting->inputs.start_id};
  }
  const auto archived = find_archived(with, job, run);
  if (archived && record == nullptr) is_cancelled = archived->summary.state == run_state::cancelled;
  if (archived && holds_key(with, job, *archived))
    return {key_place::history, archived->summary.start_id, false, is_cancelled};
  return {.was_used = archived || record != nullptr, .is_cancelled = is_cancelled};
}

/// Omitted parameters match any, and so does a run in the history, which has lost its own.
bool has_other_parameters(book& with, const run_request& request, const std::string& run,
                          key_place place) {
  const auto& given = request.inputs;
  if (given.takes_job_parameters()) return false;
  if (place == key_place::runs)
    return !are_equal_parameters(given.parameters, with.run_parameters(request.job, run));
  const auto waiting =
      place == key_place::backlog ? find_in_backlog(with, request.job, run) : std::nullopt;
  if (!waiting) return false;
  return !are_equal_parameters(given.parameters,
                               waiting->inputs.takes_job_parameters()
                                   ? newest_definition(with, request.job).parameters
                                   : waiting->inputs.parameters);
}

/// Returns why the key's run cannot stand for this start, and what to do. Returns "" if it can, or
/// if the key is free.
std::string key_conflict(book& with, const run_request& request, const std::string& run,
                         const key_status& key) {
  const bool is_own_run = key.start_id != no_start_id && key.start_id == request.inputs.start_id;
  if (is_own_run || !with.tree().has_level(troupe::feature_level::v0_9)) return {};
  if (key.is_cancelled) {
    return troupe::formatted(
        "was cancelled; use another key, or free this one with `troupe tasks delete {} {}`",
        request.job, run);
  }
  if (!has_other_parameters(with, request, run, key.place)) return {};
  return "has other parameters; use another key for other work";
}

bool uses_default_parameters(book& with, const run_request& request) {
  return request.inputs.takes_job_parameters() &&
         !newest_definition(with, request.job).parameters.empty();
}

run_reply reply_for_held_key(book& with, const run_request& request, const std::string& run,
                             const key_status& key) {
  TROUPE_CHECK(key.place != key_place::free, "a run holds the key");
  if (key.start_id == no_start_id) return {.run = run, .is_certain = false};
  if (key.start_id != request.inputs.start_id) return {run, false};
  const bool reused_key = key.place != key_place::history && find_archived(with, request.job, run);
  return {run, true, reused_key, uses_default_parameters(with, request)};
}

void make_job(book& with, const std::string& job) {
  with.add_job(job, {});
  trigger_record trigger;
  trigger.last = with.now();
  trigger.fence = with.mount_trigger().fence;
  with.add_trigger(job, std::move(trigger));
  create_node(with.tree(), with.paths().runs(job), {});
  create_node(with.tree(), with.paths().events(job), {});
}

void check_room_for_definition(book& with, const std::string& job) {
  const auto facts = with.tree().node(with.paths().job(job));
  if (facts && static_cast<std::size_t>(facts->stat.num_children) < most_definitions) return;
  refuse(error_code::quota_exceeded,
         troupe::formatted("job \"{}\" has {} revisions, which is the limit; try again after the "
                           "scheduler has removed those that no run uses",
                           job, most_definitions));
}

/// Whether both are due at the same instants.
bool are_due_together(const job_definition& a, const job_definition& b) {
  return a.schedule == b.schedule && a.zone == b.zone && a.repeat_dst == b.repeat_dst &&
         a.skip_dates == b.skip_dates;
}

/// Overwrites a corrupt record. The transaction context must not have read it.
template <class Record>
void replace_if_corrupt(book& with, const std::string& path, const Record& replacement) {
  const auto node = with.tree().node(path);
  Record probe;
  if (!node || decode(node->data.view(), probe)) return;
  must(with.tree().set_data(path, encode(replacement), troupe::any_version), "write", path);
}

}  // namespace

void check_definition(book& with, const job_definition& job,
                      const std::vector<std::string>& pending, const troupe::identities& caller) {
  if (const auto checked = check_new_job(job); !checked) {
    refuse(error_code::bad_arguments, checked.error().message);
  }
  if (job.overlap.tenant_limit > 0)
    with.tree().require_level(troupe::feature_level::v0_9, "tenant_limit");
  schedule_of(with, job);
  const auto* record = with.job(job.name);
  if (record == nullptr) {
    check_room_for_job(with, caller);
  } else if (record->deleted) {
    refuse(error_code::not_empty,
           troupe::formatted("job \"{}\" is being deleted; define it again when it is gone",
                             job.name));
  } else if (record->revision > 0) {
    if (with.definition(job.name, record->revision).job == job) return;
    check_room_for_definition(with, job.name);
  }
  if (const auto error = definition_size_error(job)) refuse(error_code::bad_arguments, *error);
  check_follows(with, job, pending);
}

std::uint32_t define_job(book& with, const job_definition& job, const troupe::identities& caller) {
  check_definition(with, job, {}, caller);
  if (with.job(job.name) == nullptr) make_job(with, job.name);
  auto& record = *with.job(job.name);
  std::uint32_t previous_limit = 0;
  if (record.revision > 0) {
    const auto& present = with.definition(job.name, record.revision).job;
    previous_limit = present.overlap.tenant_limit;
    if (present == job) return record.revision;
    unfollow(with, present);
    // Nobody has missed what another schedule would have had before.
    if (!are_due_together(present, job)) trigger_of(with, job.name).last = with.now();
  }
  follow(with, job);
  ++record.revision;
  record.by_program = false;
  record.is_upgraded = true;
  create_node(with.tree(), with.paths().definition(job.name, record.revision), encode(job));
  if (job.overlap.tenant_limit != previous_limit)
    apply_tenant_limit(with, job.name, previous_limit);
  arm_trigger(with, job.name);
  return record.revision;
}

run_reply request_run(book& with, const run_request& request) {
  manual_offers offers;
  return request_run(with, request, offers);
}

run_reply request_run(book& with, const run_request& request, manual_offers& offers) {
  const auto& definition = newest_definition(with, request.job);
  const auto run = run_of_key(request.inputs.key);
  check_key(request.inputs.key);
  check_backlog_options(with, request);
  check_placement(with, request);
  if (request.inputs.priority != no_priority) check_priority(request.inputs.priority);
  const auto parameter_bytes = request.inputs.parameters.size();
  if (parameter_bytes > most_parameters) {
    refuse(error_code::bad_arguments,
           troupe::formatted("the parameters have {} bytes; at most {} are allowed, so pass a "
                             "reference to the data instead",
                             parameter_bytes, most_parameters));
  }
  const bool now = is_immediate(definition.overlap, request);
  remove_if_cut_off(with, request.job, run);
  const auto key = look_up_key(with, request.job, run);
  if (const auto conflict = key_conflict(with, request, run, key); !conflict.empty()) {
    throw troupe::decision_refused{
        error_code::key_taken,
        troupe::formatted("the key belongs to the run {} of job {}, which {}", run, request.job,
                          conflict),
        {.path = with.paths().run(request.job, run)}};
  }
  if (key.place != key_place::free) {
    auto reply = reply_for_held_key(with, request, run, key);
    if (reply.begun || !now) return reply;
    offers.forget();
    if (key.place == key_place::runs) release_run(with, request.job, run);
    if (key.place == key_place::runs && request.now) continue_held_now(with, request.job, run);
    if (key.place == key_place::backlog) start_from_backlog_now(with, request.job, run);
    return reply;
  }
  if (with.job(request.job)->deleted) {
    refuse(error_code::no_node,
           troupe::formatted("job \"{}\" is being deleted; define it again when it is gone",
                             request.job));
  }
  evict_for_run(with, request.job, bytes_for_run(with, request.job) + parameter_bytes);
  require_quota(with, request.job);
  admit_due_runs(with, request.job);
  admission_request wanted{run_source::manual, now};
  wanted.is_scheduled = request.delay > 0 || request.start_at > with.now();
  run_offer offer{wanted, run, with.now(), request.inputs, request.delay, request.start_at};
  if (offers.offer(with, request.job, offer) == admission::refuse) refuse_at_limit(with, request);
  if (trigger_of(with, request.job).backlog.total() > 0)
    with.events.backlog_jobs.insert(request.job);
  settle(with);
  return {run, true, key.was_used, uses_default_parameters(with, request)};
}

std::optional<run_reply> recall_start(book& with, const run_request& request) {
  if (with.job(request.job) == nullptr) return std::nullopt;
  const auto run = run_of_key(request.inputs.key);
  const auto key = look_up_key(with, request.job, run);
  if (key.place == key_place::free || !key_conflict(with, request, run, key).empty())
    return std::nullopt;
  return reply_for_held_key(with, request, run, key);
}

std::uint32_t delete_job(book& with, const std::string& job) {
  replace_if_corrupt(with, with.paths().job(job), job_record{1, false, false, {}});
  replace_if_corrupt(with, with.paths().trigger(job), trigger_record{});
  auto* record = with.job(job);
  if (record == nullptr) refuse_missing_job(job);
  if (const auto follower = first_follower(with, job); !follower.empty()) {
    refuse(troupe::error_code::not_empty,
           troupe::formatted(
               "job \"{}\" is followed by \"{}\"; first remove it from that job's `follows`", job,
               follower));
  }
  if (record->deleted) return 0;
  if (const auto* known = readable_definition(with, job, record->revision))
    unfollow(with, known->job);
  if (with.trigger(job) == nullptr) with.add_trigger(job, {});
  record->deleted = true;
  with.common().ends->forget(job);
  arm_trigger(with, job);
  const auto& trigger = trigger_of(with, job);
  const auto runs = trigger.backlog.total() - runs_cut_off(trigger);
  if (runs > 0) {
    with.seen.notices.push_back(
        {"scheduler_backlog_deleted", job, "", "",
         troupe::formatted("runs deleted from the backlog: {}, together with the job", runs)});
  }
  return runs;
}

void check_tenant(std::string_view tenant) {
  if (tenant.size() <= max_tenant_bytes && troupe::is_utf8(tenant) && !tenant.contains('\0'))
    return;
  refuse(error_code::bad_arguments,
         troupe::formatted("the tenant is invalid; use UTF-8 text of at most {} bytes",
                           max_tenant_bytes));
}

void check_priority(std::int32_t priority) {
  if (priority < least_priority || priority > most_priority) {
    refuse(
        error_code::bad_arguments,
        troupe::formatted("the priority {} is invalid; write 0 (lowest) to 9 (highest)", priority));
  }
}

}  // namespace scheduler
