#include "decisions/work.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "codec/job_codec.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/unconfirmed_stops.hpp"
#include "decisions/runs/backlog_offers.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/sources/events.hpp"
#include "decisions/sources/triggers.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/speaking.hpp"
#include "decisions/workers/watching.hpp"
#include "decisions/workers/worker_access.hpp"

namespace scheduler {

namespace {

/// Tasks that one who is gone loses in one decision; and accesses, about, for all who are gone.
constexpr std::size_t most_lost = 256, most_swept = 3'000;
constexpr std::size_t most_begun_beside = 100;
/// The accesses of one compaction. Each request of another client may wait for one.
constexpr std::size_t most_compacted = 1'000;

bool is_aside(book& with, const std::string& worker, const std::string& entry) {
  const auto name = task_of(entry);
  return with.aside().has(with.paths().inbox(worker)) ||
         (name && with.aside().has_run(with.paths(), name->job, name->run));
}

/// Returns whether there was so much that nothing else should be begun.
bool sweep_all(book& with, const work& what, work_done& done) {
  std::size_t spent = 0;
  for (const auto& [worker, after] : what.gone) {
    if (with.aside().has(with.paths().inbox(worker))) continue;
    if (spent >= most_swept) {
      done.gone_again.emplace_back(worker, after);
      continue;
    }
    auto swept = sweep(with, worker, most_lost, after);
    spent += swept.spent;
    if (swept.more) done.gone_again.emplace_back(worker, std::move(swept.last));
  }
  return spent >= most_swept;
}

void take_reports(book& with, const work& what, work_done& done) {
  for (const auto& [worker, entry] : what.reports) {
    if (is_aside(with, worker, entry)) continue;
    if (!with.budget.may_write()) {
      done.reports_again.emplace_back(worker, entry);
      continue;
    }
    const auto heard = take_report(with, worker, entry);
    if (!heard) done.problems.push_back(heard.error().message);
  }
}

bool is_one_fire(const work& what) {
  return what.fire.size() == 1 && what.came.empty() && what.gone.empty() && what.reports.empty() &&
         !what.time && !what.assign;
}

void fire_all(book& with, const work& what) {
  for (const auto& job : what.fire) {
    if (with.aside().has_job(with.paths(), job)) continue;
    if (with.aside().has(with.paths().trigger(job))) continue;
    on_behalf_of(with.paths().job(job), [&] {
      fire(with, job);
      handle_events(with);
      if (is_one_fire(what)) with.commit();  // all that is written is the job's doing
    });
  }
}

/// Runs with many tasks are enough for one decision, and so are many outcomes and large results.
bool has_done_enough(const book& with) {
  constexpr std::size_t max_outcomes_beside = 128;
  const auto outcomes = with.seen.succeeded + with.seen.retried + with.seen.dead;
  return with.budget.spent_tasks() > most_begun_beside || outcomes > max_outcomes_beside ||
         !with.budget.may_write();
}

}  // namespace

std::optional<batch_reply> assign_in_call(book& with, const work& what) {
  if (has_done_enough(with)) return std::nullopt;
  return assign_batch(with, what.limits, what.batch);
}

bool is_final_batch(book& with, const work& what, const batch_reply& batch) {
  const auto& later = *with.common().touched;
  if (batch.has_more || batch.classes != batch.stuck || !later.workers.empty() ||
      !later.kinds.empty() || !later.pools.empty())
    return false;
  if (!with.common().retention->crowded_jobs.empty()) return false;  // `do_work` hands these on.
  // The removal of a class is not among the `touched` changes.
  const auto classes = with.tree().node(with.paths().folder("ready"));
  return classes && std::cmp_equal(classes->stat.num_children, what.batch.cache->kind_count());
}

work_done do_work(book& with, const work& what, const troupe::sdk::outages& outages) {
  work_done done;
  done.clock_offset = with.clock_offset();
  for (const auto& worker : what.came) {
    if (with.aside().has(with.paths().inbox(worker))) continue;
    if (auto problem = greet(with, worker)) done.problems.push_back(std::move(*problem));
  }
  const bool swept_much = sweep_all(with, what, done);
  take_reports(with, what, done);
  fire_all(with, what);
  if (what.time) {
    const auto ticked = tick(with, what.timers, outages);
    done.time_again = ticked.handled == what.timers;
    done.over_budget = jobs_over_budget(with);
    if (ticked.next) done.wait = std::max<duration>(*ticked.next - with.elapsed(), 0);
  }
  for (const auto& job : std::exchange(with.common().retention->crowded_jobs, {}))
    done.over_budget.push_back(job);
  done.assign_again = what.assign && (swept_much || has_done_enough(with));
  if (what.assign && !done.assign_again)
    done.assigned = assign_batch(with, what.limits, what.batch);
  if (what.bulk && continue_bulk(with, what.bulk->job, what.bulk->run))
    done.bulk_runs.push_back(*what.bulk);
  if (what.preempt) preempt(with, what.limits);
  if (what.balance) {
    auto limits = what.balancing;
    limits.outages = outages;
    done.balanced = rebalance(with, limits, what.balance_after).last_worker;
  }
  if (!what.compact.empty()) {
    forget_expired_stops(with);
    auto compacted = compact(with, what.compact, with.elapsed() - what.keep, most_compacted,
                             what.compact_from, repair_window);
    done.compact_again = compacted.more;
    done.compact_next = std::move(compacted.next);
    for (const auto& run : compacted.bulk_runs)
      done.bulk_runs.push_back({what.compact, run});
  }
  commit_decision(with);
  done.seen = std::move(with.seen);
  return done;
}

std::vector<std::string> begin_to_lead(book& with) {
  make_folders(with);
  return with.tree().children(with.paths().folder("workers"));
}

schedule_zones zones_of(book& with, std::span<const std::string> jobs) {
  schedule_zones found;
  for (const auto& job : jobs.first(std::min(jobs.size(), most_jobs_at_once)))
    try {
      const auto* record = with.job(job);
      if (record == nullptr || record->revision == 0) continue;
      const auto events = with.tree().node(with.paths().events(job));
      const bool has_events = events && events->stat.num_children > 0;
      if (has_events) found.to_fire.push_back(job);
      const auto& zone = with.definition(job, record->revision).job.zone;
      if (!zone.empty()) found.zones.push_back(zone);
      if (!has_events && (is_off_schedule(with, job) || may_have_stale_offers(with, job)))
        found.to_fire.push_back(job);
    } catch (const troupe::decision_refused& unreadable) {  // it stops nobody else
      found.problems.emplace_back(unreadable.what());
    }
  return found;
}

schedule_zones zones_of_all_revisions(book& with, std::span<const std::string> jobs) {
  constexpr std::size_t max_revisions = 1'000;
  std::vector<std::string> zones;
  std::size_t count = 0, revisions = 0;
  for (; count < std::min(jobs.size(), most_jobs_at_once); ++count) {
    const auto path = with.paths().job(jobs[count]);
    const auto facts = with.tree().node(path);
    if (!facts || facts->stat.num_children < 2) continue;
    revisions += static_cast<std::size_t>(facts->stat.num_children);
    if (count > 0 && revisions > max_revisions) break;
    for (const auto& revision : with.tree().children(path)) {
      const auto stored = with.tree().node(path + "/" + revision);
      auto definition = stored ? decode_job(stored->data.view()) : std::nullopt;
      if (definition && !definition->zone.empty()) zones.push_back(std::move(definition->zone));
    }
  }
  auto found = zones_of(with, jobs.first(count));
  std::set<std::string> distinct{zones.begin(), zones.end()};
  distinct.insert(found.zones.begin(), found.zones.end());
  found.zones.assign(distinct.begin(), distinct.end());
  found.jobs_read = count;
  return found;
}

held look_into_inboxes(book& with, std::span<const std::string> inboxes, inbox_place from,
                       std::size_t most) {
  held found{from, {}, {}};
  auto& place = found.place;
  for (std::size_t spent = 0; place.next < inboxes.size() && spent < most; ++place.next) {
    const auto& worker = inboxes[place.next];
    if (place.after.empty() && !is_there(with, worker)) found.gone.push_back(worker);
    const auto entries = with.tree().children(with.paths().inbox(worker));
    spent += entries.size() + 1;
    auto entry = std::upper_bound(entries.begin(), entries.end(), place.after);
    for (std::size_t seen = 0; entry != entries.end(); ++entry, ++seen) {
      if (seen >= most) return found;
      const auto facts = with.tree().node(with.paths().inbox(worker) + "/" + *entry);
      if (facts && facts->stat.num_children > 0) found.reports.emplace_back(worker, *entry);
      place.after = *entry;
    }
    place.after.clear();
  }
  return found;
}

}  // namespace scheduler
