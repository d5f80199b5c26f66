#include "decisions/sources/follow_rule.hpp"

#include <algorithm>
#include <optional>

#include <troupe/base/text.hpp>

#include "core/runs/dependency.hpp"
#include "core/runs/watermark.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// A job's run with the name of the run that has ended.
struct namesake {
  run_state state = run_state::active;
  std::optional<instant> freed_end = {};  ///< Its end, if it has freed its key.
};

class namesake_search {
public:
  namesake_search(book& with, const run_end& end) : with_(with), end_(end) {}

  /// A run that has freed its key counts only if it has ended at `min_end` or later.
  std::optional<namesake> find(const std::string& job, std::optional<instant> min_end) {
    const auto& run = end_.run;
    if (const auto* record = current_run(with_, job, run)) return namesake{record->state};
    const bool is_keyed = !due_of(run);
    if (is_keyed && is_in_backlog(job)) return namesake{};
    const auto if_recent = [&](run_state state, instant ended) -> std::optional<namesake> {
      if (!min_end || ended < *min_end) return std::nullopt;
      return namesake{state, ended};
    };
    if (const auto* retained = with_.run(job, run))
      return if_recent(retained->state, retained->ended);
    if (!with_.budget.allows_from_reserve(work_kind::search)) {
      is_complete = false;
      return std::nullopt;
    }
    if (const auto holder = archived_key_holder(with_, job, run))
      return namesake{holder->summary.state};
    if (is_keyed && !min_end) return std::nullopt;
    const auto archived =
        find_archived(with_, job, run, {is_keyed ? *min_end : 0, with_.now() + one_day});
    if (!archived) return std::nullopt;
    if (!is_keyed) return namesake{archived->summary.state};
    return if_recent(archived->summary.state, archived->summary.ended);
  }

  /// The earliest end of a run that still held its key at the ended run's `since`.
  [[nodiscard]] instant oldest_end() const { return end_.since - with_.common().keep_runs; }

  /// Whether the job's history may have lost a namesake to an eviction.
  bool may_be_evicted(const std::string& job) {
    const auto evicted = evictions_of(with_, job);
    const auto due = due_of(end_.run);
    if (!due) return evicted.keyed_end >= oldest_end();
    return *due <= watermark_for(evicted, *due) || is_listed_as_evicted(evicted, *due);
  }

  /// Whether a namesake may be older than the job's `history_days`.
  [[nodiscard]] bool may_be_forgotten(const job_definition& job) const {
    return with_.now() - end_.since > std::max(with_.common().keep_runs, one_day * job.days_kept);
  }

  bool is_complete = true;  ///< Every `find` could afford its search.

private:
  bool is_in_backlog(const std::string& job) {
    if (with_.aside().has_job(with_.paths(), job)) return false;
    const auto* trigger = with_.trigger(job);
    return trigger != nullptr && trigger->backlog.size() > 0 &&
           find_in_backlog(with_, job, end_.run).has_value();
  }

  book& with_;
  const run_end& end_;
};

struct upstream_runs {
  upstream_counts all = {}, with_key = {};
  std::optional<instant> first_freed_end = {};
  std::string absent = {};  ///< A job that has no such run, but may have had one.
};

/// Whether a job that has no namesake may have had one.
bool may_have_lost_run(book& with, namesake_search& search, const std::string& job,
                       const run_end& end) {
  if (end.is_repaired || !search.is_complete) return true;
  if (due_of(end.run)) return search.may_be_evicted(job);
  // A short run usually ends before its namesakes have been submitted.
  if (with.now() - end.since <= with.common().keep_runs) return false;
  return search.may_be_evicted(job) || with.aside().has_job(with.paths(), job) ||
         with.job(job) == nullptr || search.may_be_forgotten(newest_definition(with, job));
}

upstream_runs find_upstream_runs(book& with, namesake_search& search,
                                 const job_definition& follower, const run_end& end) {
  upstream_runs found;
  found.all.total = found.with_key.total = static_cast<std::uint32_t>(follower.follows.size());
  for (const auto& job : follower.follows) {
    const auto run = search.find(job, search.oldest_end());
    if (!run && may_have_lost_run(with, search, job, end)) found.absent = job;
    if (!run || run->state == run_state::active) continue;
    const auto outcome =
        run->state == run_state::succeeded ? task_state::succeeded : task_state::dead;
    found.all.add(outcome);
    if (const auto ended = run->freed_end)
      found.first_freed_end = std::min(*ended, found.first_freed_end.value_or(*ended));
    else
      found.with_key.add(outcome);
  }
  return found;
}

}  // namespace

run_end end_of_run(book& with, const std::string& job, const std::string& run) {
  const auto* record = with.run(job, run);
  if (record == nullptr) return {run, with.now()};
  const bool is_repaired = record->repaired != 0;
  // A keyed run's `due` precedes its wait in the backlog, or for the jobs that it follows.
  const auto since =
      is_repaired || due_of(run) ? record->begun : std::min(record->due, record->begun);
  return {run, since, is_repaired, record->cause == run_cause::backfill};
}

follow_verdict judge_follower(book& with, const job_definition& follower, const run_end& end) {
  namesake_search search{with, end};
  const auto upstream = find_upstream_runs(with, search, follower, end);
  const auto verdict = judge(follower.follow_rule, upstream.all);
  const bool lacks_run = verdict == readiness::wait && !upstream.absent.empty();
  if (verdict != readiness::go && !lacks_run) return {false, search.is_complete};
  // A run of the follower that has freed its key counts if it may have followed the same runs.
  std::optional<instant> min_end;
  if (end.is_repaired)
    min_end = search.oldest_end();
  else if (judge(follower.follow_rule, upstream.with_key) != readiness::go)
    min_end = upstream.first_freed_end;
  if (search.find(follower.name, min_end)) return {};
  if (lacks_run)
    return {false, search.is_complete,
            troupe::formatted("no such run of job \"{}\" was found", upstream.absent)};
  if ((end.is_repaired && (!search.is_complete || search.may_be_forgotten(follower))) ||
      ((end.is_repaired || due_of(end.run)) && search.may_be_evicted(follower.name)))
    return {false, search.is_complete, "its history cannot show whether it has run already"};
  return {true, search.is_complete};
}

bool has_followed(book& with, const std::string& follower, const run_end& end) {
  namesake_search search{with, end};
  return search.find(follower, search.oldest_end()).has_value();
}

}  // namespace scheduler
