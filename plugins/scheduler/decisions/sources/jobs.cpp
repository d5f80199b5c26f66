#include "decisions/sources/jobs.hpp"

#include <algorithm>

#include "codec/job_codec.hpp"
#include "codec/record_codec.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/runs/history.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/sources/triggers.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {

using troupe::error_code;

trigger_record& trigger_of(book& with, const std::string& job) {
  auto* trigger = with.trigger(job);
  if (trigger == nullptr) {
    refuse(error_code::no_node,
           "there is no job " + job + "; `troupe tasks jobs` lists the jobs");
  }
  return *trigger;
}

void keep_fence(book& with, const std::string& job, const task_record& task) {
  auto* trigger = with.trigger(job);
  if (trigger == nullptr) return;
  trigger->fence = std::max(trigger->fence, task.fence);
}

void bequeath_fence(book& with, const std::string& job) {
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr || trigger->fence <= with.mount_trigger().fence) return;
  auto kept = with.mount_trigger();
  kept.fence = trigger->fence;
  with.set_mount_trigger(std::move(kept));
}

const job_definition& newest_definition(book& with, const std::string& job) {
  const auto* record = with.job(job);
  if (record == nullptr) {
    refuse(error_code::no_node,
           "there is no job " + job + "; `troupe tasks jobs` lists the jobs");
  }
  return with.definition(job, record->revision).job;
}

void require_quota(book& with, const std::string& job) {
  const auto path = with.paths().job(job);
  if (!with.tree().is_quota_full(path)) return;
  refuse(error_code::quota_exceeded,
         "a quota of " + path + " is full; delete runs, or raise " +
             with.tree().quota_at(path).fullest + " (see `troupe quota`)");
}

bool is_full(book& with, const std::string& job) {
  if (with.tree().is_quota_full(with.paths().job(job))) return true;
  const auto facts = with.tree().node(with.paths().runs(job));
  return facts && static_cast<std::size_t>(facts->stat.num_children) >= most_runs_of_job;
}

void make_folders(book& with) {
  const auto& root = with.paths().root();
  for (auto slash = root.find('/', 1); slash != root.npos; slash = root.find('/', slash + 1))
    if (!with.tree().node(root.substr(0, slash)))
      create_node(with.tree(), root.substr(0, slash), {});
  if (!with.tree().node(root)) create_node(with.tree(), root, {});
  for (const char* name : {"jobs", "triggers", "runs", "workers", "inbox", "ready", "timers",
                           "pools", "history", "asked", "events", "once"}) {
    const auto path = with.paths().folder(name);
    if (!with.tree().node(path)) create_node(with.tree(), path, {});
  }
}

namespace {

void check_room_for_job(book& with, const troupe::identities& caller) {
  if (!has_share_of(with.tree(), with.paths(), "jobs", most_jobs, caller)) {
    refuse(error_code::quota_exceeded, "there are " + std::to_string(most_jobs) +
                                           " jobs, the limit of a mount: delete some, or mount "
                                           "another scheduler");
  }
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
  refuse(error_code::quota_exceeded, "job \"" + job + "\" has " + std::to_string(most_definitions) +
                                         " revisions, which is the limit; try again after the "
                                         "scheduler has removed those that no run uses");
}

/// Whether both are due at the same instants.
bool are_due_together(const job_definition& a, const job_definition& b) {
  return a.schedule == b.schedule && a.zone == b.zone && a.repeat_dst == b.repeat_dst &&
         a.skip_dates == b.skip_dates;
}

}  // namespace

void check_definition(book& with, const job_definition& job,
                      const std::vector<std::string>& pending, const troupe::identities& caller) {
  if (const auto checked = check_new_job(job); !checked) {
    refuse(error_code::bad_arguments, checked.error().message);
  }
  if (const auto key = first_key_of_level_4(job); !key.empty()) {
    with.tree().require_level(troupe::feature_level::v0_4,
                              "the job key `" + std::string{key} + "`");
  }
  if (const std::string key{first_key_of_level_5(job)}; !key.empty())
    with.tree().require_level(troupe::feature_level::v0_5, "the job key `" + key + "`");
  schedule_of(with, job);
  const auto* record = with.job(job.name);
  if (record == nullptr) {
    check_room_for_job(with, caller);
  } else if (record->deleted) {
    refuse(error_code::not_empty,
           "job \"" + job.name + "\" is being deleted; define it again when it is gone");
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
  if (record.revision > 0) {
    const auto& present = with.definition(job.name, record.revision).job;
    if (present == job) return record.revision;
    unfollow(with, present);
    // Nobody has missed what another schedule would have had before.
    if (!are_due_together(present, job)) trigger_of(with, job.name).last = with.now();
  }
  follow(with, job);
  ++record.revision;
  create_node(with.tree(), with.paths().definition(job.name, record.revision), encode(job));
  arm_trigger(with, job.name);
  return record.revision;
}

run_reply request_run(book& with, const run_request& request) {
  const auto& definition = newest_definition(with, request.job);
  const auto run = run_of_key(request.key);
  if (!is_run(run)) {
    refuse(error_code::bad_arguments,
           "\"" + request.key.substr(0, 80) +
               "\" is not a valid key; use 1 to 64 of the characters a-z A-Z 0-9 _ -");
  }
  if (request.parameters.size() > most_parameters) {
    refuse(error_code::bad_arguments,
           "the parameters have " + std::to_string(request.parameters.size()) + " bytes; at most " +
               std::to_string(most_parameters) +
                   " are allowed, so pass a reference to the data instead");
  }
  if (current_run(with, request.job, run) != nullptr) {
    if (request.now) release_run(with, request.job, run);
    return {run, false};
  }
  const auto archived = find_archived(with, request.job, run);
  if (archived && holds_key(with, request.job, *archived)) return {run, false};
  const bool reuses_key = archived || with.run(request.job, run) != nullptr;
  if (with.job(request.job)->deleted) {
    refuse(error_code::no_node, "job \"" + request.job +
        "\" is being deleted; define it again when it is gone");
  }
  evict_for_run(with, request.job, bytes_for_run(with, request.job) + request.parameters.size());
  require_quota(with, request.job);
  if (is_full(with, request.job)) {
    refuse(error_code::quota_exceeded, "job \"" + request.job + "\" has " +
                                           std::to_string(most_runs_of_job) +
                                           " runs, which is the limit; try again in a minute, when "
                                           "ended runs have moved to the history");
  }
  const run_offer offer{
      {run_source::manual, request.now}, run, with.now(), request.parameters, request.user};
  if (offer_run(with, request.job, offer) == admission::refuse) {
    refuse(error_code::quota_exceeded,
           "job \"" + request.job + "\" has reached its limit of " +
               std::to_string(definition.overlap.most_active) +
               (definition.overlap.most_active == 1 ? " active run" : " active runs") +
               " (max_active); try again when fewer runs are active");
  }
  settle(with);
  return {run, true, reuses_key};
}

std::vector<task_name> tasks_of(book& with, const std::string& job, const std::string& run) {
  std::vector<task_name> names;
  with.commit();  // some may have been made by this decision
  for (auto& name : with.tree().children(with.paths().run(job, run)))
    if (!name.starts_with('~')) names.push_back({job, run, std::move(name)});
  return names;
}

}  // namespace scheduler
