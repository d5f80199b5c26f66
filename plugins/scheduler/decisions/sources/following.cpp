#include "decisions/sources/following.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "decisions/archive/archive.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/followed_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/sources/follow_rule.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

void note_not_started(book& with, const std::string& follower, const std::string& run,
                      const std::string& cause) {
  with.seen.notices.push_back(
      {"scheduler_follower_not_started", follower, run, "",
       troupe::formatted("the run does not start this follower, because {}; start it with `troupe "
                         "tasks run` or `backfill` if needed",
                         cause)});
}

follow_verdict verdict_for(book& with, const std::string& job, const std::string& follower,
                           const run_end& end) {
  const auto* record = with.job(follower);
  if (record == nullptr || record->deleted) return {};
  const auto& definition = with.definition(follower, record->revision).job;
  if (std::ranges::count(definition.follows, job) == 0) return {};  // See `first_follower`.
  if (current_run(with, follower, end.run) != nullptr || has_followed_run(with, follower, end.run))
    return {};
  return judge_follower(with, definition, end);
}

void apply_verdict(book& with, const std::string& follower, const run_end& end,
                   const follow_verdict& verdict) {
  if (!verdict.problem.empty()) note_not_started(with, follower, end.run, verdict.problem);
  if (!verdict.starts) return;
  if (!push_followed_run(with, follower, end.run)) {
    ++with.seen.dropped;
    const auto due = due_of(end.run).value_or(with.now());
    dropped_range dropped{due, due, 0, drop_reason::queue_full, ""};
    dropped.run = end.run;
    return note_dropped(with, follower, std::move(dropped));
  }
  if (end.is_backfill)
    note_request(with, follower, {.source = run_source::follows, .from_backfill = true});
  arm_trigger(with, follower);
}

/// As many ends may be undecided as followed runs may wait.
std::size_t max_undecided_ends(book& with, const std::string& follower) try {
  return std::max<std::size_t>(max_listed_followed,
                               newest_definition(with, follower).overlap.backlog);
} catch (const troupe::decision_refused&) {
  return max_listed_followed;
}

/// `may_have_earlier` is false if the job has no undecided ends, which `end` must not overtake.
void tell_follower(book& with, const std::string& job, const std::string& follower,
                   const run_end& end, bool may_have_earlier) {
  undecided_ends undecided{with, job, follower};
  const auto decide_later = [&] { return undecided.push(end, max_undecided_ends(with, follower)); };
  if (with.aside().has_job(with.paths(), follower)) {
    if (decide_later()) return;
    ++with.seen.dropped;
    return note_not_started(with, follower, end.run,
                            "the job is quarantined, and no further run can wait for it");
  }
  if (may_have_earlier && undecided.size() > 0 && decide_later()) return;
  on_behalf_of(with.paths().job(follower), [&] {
    const auto verdict = verdict_for(with, job, follower, end);
    if (verdict.is_complete || !decide_later()) apply_verdict(with, follower, end, verdict);
  });
}

/// Whether `job` follows `wanted`, itself or by others.
bool leads_to(book& with, const std::string& job, const std::string& wanted, std::size_t depth,
              const std::vector<std::string>& pending) {
  if (job == wanted) return true;
  if (std::ranges::count(pending, job) > 0) return false;
  if (depth == 0) {
    refuse(error_code::bad_arguments,
           troupe::formatted(
               "a job can come after at most {} jobs in a chain of `follows`; shorten the chain",
               most_follow_depth));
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
  const auto& followers = with.job(job)->followers;
  if (followers.empty()) return;
  const auto end = end_of_run(with, job, run);
  const bool may_have_earlier = has_undecided_ends(with, job);
  for (const auto& follower : followers)
    tell_follower(with, job, follower, end, may_have_earlier);
}

void decide_undecided_ends(book& with, const std::string& job, const std::string& follower) {
  constexpr std::size_t page_ends = 64, accesses_per_end = 12;
  constexpr duration quarantined_run_delay = 10'000;
  undecided_ends undecided{with, job, follower};
  if (!may_look_back(with)) return undecided.rearm(with.elapsed());
  auto next = with.elapsed() + quarantined_run_delay;
  // An end that even an unused budget cannot decide would otherwise block the list.
  bool is_first = with.budget.spent(work_kind::search) == 0;
  for (const auto& end : undecided.first(page_ends)) {
    if (with.aside().has_run(with.paths(), job, end.run) ||
        with.aside().has_run(with.paths(), follower, end.run))
      continue;
    next = with.elapsed();
    if (!may_look_back(with)) break;
    const auto verdict = verdict_for(with, job, follower, end);
    if (!verdict.is_complete && !is_first) break;
    is_first = false;
    with.budget.spend(work_kind::search, accesses_per_end);
    undecided.erase(end);
    apply_verdict(with, follower, end, verdict);
  }
  undecided.rearm(next);
}

std::vector<std::string> followers_of_run(book& with, const std::string& job,
                                          const std::string& run) {
  auto followers = with.job(job)->followers;
  std::erase_if(followers, [&](const std::string& follower) {
    return with.aside().has_run(with.paths(), follower, run) ||
           !has_followed(with, follower, end_of_run(with, job, run));
  });
  return followers;
}

void check_follows(book& with, const job_definition& job, const std::vector<std::string>& pending) {
  for (const auto& before : job.follows) {
    const auto* record = with.job(before);
    const bool is_missing =
        record == nullptr ? std::ranges::count(pending, before) == 0 : record->deleted;
    if (before == job.name || is_missing) {
      refuse(
          error_code::bad_arguments,
          troupe::formatted("job \"{}\" follows \"{}\", which is this job itself, does not exist "
                            "or is being deleted; define that job first, or correct `follows`",
                            job.name, before));
    }
    if (leads_to(with, before, job.name, most_follow_depth, pending)) {
      refuse(error_code::bad_arguments,
             troupe::formatted("jobs \"{}\" and \"{}\" would follow each other in a cycle; remove "
                               "\"{}\" from the `follows` of \"{}\"",
                               job.name, before, before, job.name));
    }
    if (record != nullptr && record->followers.size() >= most_followers &&
        std::ranges::count(record->followers, job.name) == 0) {
      refuse(error_code::quota_exceeded,
             troupe::formatted("job \"{}\" is followed by {} jobs, which is the limit; follow one "
                               "of its followers instead",
                               before, most_followers));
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
