#include "decisions/sources/following.hpp"

#include <algorithm>
#include <optional>

#include "core/runs/dependency.hpp"
#include "core/runs/watermark.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/followed_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {

using troupe::error_code;

namespace {


/// The state of a job's run of this name, or nothing if it has none. A keyed run that has freed its
/// key counts only for a `repaired` run, and only if it had not freed the key when that run began.
std::optional<run_state> state_of_namesake(book& with, const std::string& job,
                                           const std::string& run, const run_record* repaired) {
  if (const auto* record = current_run(with, job, run)) return record->state;
  const bool finds_freed = repaired != nullptr && !due_of(run);
  const instant since = finds_freed ? repaired->begun - with.common().keep_runs : 0;
  if (const auto* retained = with.run(job, run))
    return finds_freed && retained->ended >= since ? std::optional{retained->state} : std::nullopt;
  if (!with.budget.allows_from_reserve(work_kind::search)) return std::nullopt;
  auto archived = archived_key_holder(with, job, run);
  if (archived) return archived->summary.state;
  if (finds_freed || due_of(run))
    archived = find_archived(with, job, run, {since, with.now() + one_day});
  if (!archived || archived->summary.ended < since) return std::nullopt;
  return archived->summary.state;
}

/// Whether `state_of_namesake` might have found a run before an eviction.
bool may_be_evicted(book& with, const std::string& job, const std::string& run,
                    const run_record* repaired) {
  if (const auto due = due_of(run)) {
    const auto evicted = evictions_of(with, job);
    return *due <= watermark_for(evicted, *due) || is_listed_as_evicted(evicted, *due);
  }
  return repaired != nullptr &&
         evictions_of(with, job).keyed_end >= repaired->begun - with.common().keep_runs;
}

void note_not_started(book& with, const std::string& follower, const std::string& run,
                      const std::string& cause) {
  with.seen.notices.push_back({"scheduler_follower_not_started", follower, run, "",
                               "the run does not start this follower, because " + cause +
                                   "; start it with `troupe tasks run` or `backfill` if needed"});
}

/// Whether the follower's rule is met, and it has not had this run yet.
bool is_due_to_follow(book& with, const job_definition& follower, const std::string& run,
                      const run_record* repaired) {
  upstream_counts counts{static_cast<std::uint32_t>(follower.follows.size()), 0, 0, 0};
  std::string absent;
  for (const auto& job : follower.follows) {
    const bool is_searched = !due_of(run) || with.budget.allows_from_reserve(work_kind::search);
    const auto state = state_of_namesake(with, job, run, repaired);
    if (!state && (repaired != nullptr || !is_searched || may_be_evicted(with, job, run, nullptr)))
      absent = job;
    if (!state || *state == run_state::active) continue;
    counts.add(*state == run_state::succeeded ? task_state::succeeded : task_state::dead);
  }
  const auto verdict = judge(follower.follow_rule, counts);
  const bool lacks_run = verdict == readiness::wait && !absent.empty();
  if (verdict != readiness::go && !lacks_run) return false;
  const bool may_search = with.budget.allows_from_reserve(work_kind::search);
  if (state_of_namesake(with, follower.name, run, repaired)) return false;
  const auto remembered =
      std::max(with.common().keep_runs, duration{86'400'000} * follower.days_kept);
  const bool is_remembered =
      repaired == nullptr || (may_search && with.now() - repaired->begun <= remembered);
  if (!lacks_run && is_remembered && !may_be_evicted(with, follower.name, run, repaired))
    return true;
  note_not_started(with, follower.name, run,
                   lacks_run ? "no such run of job \"" + absent + "\" was found"
                             : std::string{"its history cannot show whether it has run already"});
  return false;
}

void tell_follower(book& with, const std::string& job, const std::string& follower,
                   const std::string& run) {
  const auto* record = with.job(follower);
  if (record == nullptr || record->deleted) return;
  const auto& definition = with.definition(follower, record->revision).job;
  if (std::ranges::count(definition.follows, job) == 0) return;  // See `first_follower`.
  const bool known =
      current_run(with, follower, run) != nullptr || has_followed_run(with, follower, run);
  const auto* ended = with.run(job, run);
  const auto* repaired = ended != nullptr && ended->repaired != 0 ? ended : nullptr;
  if (known || !is_due_to_follow(with, definition, run, repaired)) return;
  if (!push_followed_run(with, follower, run)) {
    ++with.seen.dropped;
    const auto due = due_of(run).value_or(with.now());
    dropped_range dropped{due, due, 0, drop_reason::queue_full, ""};
    dropped.run = run;
    return note_dropped(with, follower, std::move(dropped));
  }
  if (ended != nullptr && ended->cause == run_cause::backfill)
    note_request(with, follower, {.source = run_source::follows, .from_backfill = true});
  arm_trigger(with, follower);
}

/// Whether `job` follows `wanted`, itself or by others.
bool leads_to(book& with, const std::string& job, const std::string& wanted, std::size_t depth,
              const std::vector<std::string>& pending) {
  if (job == wanted) return true;
  if (std::ranges::count(pending, job) > 0) return false;
  if (depth == 0) {
    refuse(error_code::bad_arguments,
           "a job can come after at most " + std::to_string(most_follow_depth) +
               " jobs in a chain of `follows`; shorten the chain");
  }
  const auto* record = with.job(job);
  if (record == nullptr || record->revision == 0) return false;
  const auto& before = with.definition(job, record->revision).job.follows;
  return std::any_of(before.begin(), before.end(), [&](const auto& one) {
    return leads_to(with, one, wanted, depth - 1, pending);
  });
}

}  // namespace

void tell_followers(book& with, const std::string& job, const std::string& run) {
  for (const auto& follower : with.job(job)->followers) {
    if (with.aside().has_job(with.paths(), follower)) {
      ++with.seen.dropped;
      with.seen.notices.push_back({"scheduler_follower_not_started", follower, run, "",
                                   "the job is quarantined; start its run when it is restored"});
      continue;
    }
    on_behalf_of(with.paths().job(follower), [&] { tell_follower(with, job, follower, run); });
  }
}

std::vector<std::string> followers_of_run(book& with, const std::string& job,
                                          const std::string& run) {
  auto followers = with.job(job)->followers;
  std::erase_if(followers, [&](const std::string& follower) {
    return with.aside().has_run(with.paths(), follower, run) ||
           !state_of_namesake(with, follower, run, with.run(job, run));
  });
  return followers;
}

void check_follows(book& with, const job_definition& job, const std::vector<std::string>& pending) {
  for (const auto& before : job.follows) {
    const auto* record = with.job(before);
    const bool is_missing =
        record == nullptr ? std::ranges::count(pending, before) == 0 : record->deleted;
    if (before == job.name || is_missing) {
      refuse(error_code::bad_arguments, "job \"" + job.name + "\" follows \"" + before +
                                            "\", which is this job itself, does not exist or is "
                                            "being deleted; define that job first, or correct "
                                            "`follows`");
    }
    if (leads_to(with, before, job.name, most_follow_depth, pending)) {
      refuse(error_code::bad_arguments,
             "jobs \"" + job.name + "\" and \"" + before +
                 "\" would follow each other in a cycle; remove \"" + before +
                 "\" from the `follows` of \"" + job.name + "\"");
    }
    if (record != nullptr && record->followers.size() >= most_followers &&
        std::ranges::count(record->followers, job.name) == 0) {
      refuse(error_code::quota_exceeded, "job \"" + before + "\" is followed by " +
                                             std::to_string(most_followers) +
                                             " jobs, which is the limit"
                                             "; follow one of its followers instead");
    }
  }
}

void follow(book& with, const job_definition& job) {
  for (const auto& before : job.follows) {
    auto& followers = with.job(before)->followers;
    if (std::ranges::count(followers, job.name) == 0) followers.push_back(job.name);
  }
}

std::string first_follower(book& with, const std::string& job) {
  for (const auto& follower : with.job(job)->followers) {
    const auto* record = with.job(follower);
    if (record == nullptr || record->deleted) continue;
    if (std::ranges::count(with.definition(follower, record->revision).job.follows, job) > 0)
      return follower;
  }
  return {};
}

void unfollow(book& with, const job_definition& job) {
  for (const auto& before : job.follows)
    if (auto* record = with.job(before)) std::erase(record->followers, job.name);
}

}  // namespace scheduler
