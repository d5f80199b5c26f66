/// Applies each operation to the scheduler's decisions and to the model, and checks the result.
///
/// Placement, retries and the budget of the past have their own tests. The model therefore takes
/// from the scheduler which READY task gets a worker, whether an unsuccessful attempt was the last,
/// and which finished runs are evicted.
#pragma once

#include <set>

#include "comparison.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/restored_workers.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/announcing.hpp"
#include "decisions/runs/ending.hpp"
#include "decisions/runs/rerun_failed.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/restoring.hpp"
#include "guarantees.hpp"
#include "scheduler_driver.hpp"

namespace scheduler_model {

enum class task_command : std::uint8_t { succeed, skip, rerun, cancel, pause, resume };

struct lockstep_backup {
  troupe::testing::memory_tree::state tree;
  lockstep_state state;
  std::vector<modelled_job> jobs;
  troupe::wall_time time;
};

class lockstep : public scheduler_driver {
public:
  explicit lockstep(std::vector<modelled_job> defined, level_plan levels = {})
      : scheduler_driver(std::move(defined), levels) {
    change_leader();
    decide([](book& with) { set_pool(with, "p", 5, false); });
    for (const auto& job : jobs) {
      state.stored[job.definition.name];
      state.models.try_emplace(job.definition.name, job.graph, job.definition);
      define(job.definition);
    }
  }

  void define(const job_definition& job) {
    note("define " + job_text(job));
    decide([&](book& with) {
      define_job(with, job);
      store_failure_action(with, job, std::make_shared<const std::vector<troupe::identity>>());
    });
    state.models.at(job.name).redefine(job);
  }

  void pause(const std::string& job, bool wanted) {
    note((wanted ? "pause " : "resume ") + job);
    decide([&](book& with) { pause_job(with, job, wanted); });
    state.models.at(job).pause(wanted);
  }

  void remove_run(const run_name& name) {
    note("delete " + name.job + "." + name.run);
    decide([&](book& with) { delete_run(with, name.job, name.run); });
    state.models.at(name.job).delete_run(name.run);
  }

  /// Deletes a job, which the caller then defines again as `job`.
  void remove_job(const modelled_job& job) {
    const auto& name = job.definition.name;
    note("delete " + name);
    decide([&](book& with) { delete_job(with, name); });
    for (bool more = true; more; change_leader())
      decide([&](book& with) { more = delete_some(with, name, 20); });
    auto& model = state.models.at(name);
    const auto old = std::exchange(model, {job.graph, job.definition});
    model.clock = old.clock;
    model.lost_until = old.lost_until;
    model.quota_full = old.quota_full;
    state.open_requests.erase(name);
  }

  /// Makes room for a job in a tree with `excess` znodes too many. Any job may have to give way.
  void evict(const std::string& job, std::size_t excess) {
    note("make room for " + job);
    excess_znodes = excess;
    decide([&](book& with) {
      measure_past(with, job);
      enforce_budget(with, job);
    });
    excess_znodes = 0;
    for (auto& [name, model] : state.models)
      follow_eviction(name, model);
  }

  lockstep_backup backup() {
    note("backup");
    return {server.tree.contents(), state, jobs, server.tree.now()};
  }

  /// Everything but the clock goes back.
  void restore(const lockstep_backup& source, bool run_missed) {
    const troupe::restore_info info{
        ++epoch_, {source.tree.last_zxid}, source.time, server.tree.now(), run_missed};
    auto tree = source.tree;
    tree.last_zxid = info.token_floor();
    server.tree.restore(tree);
    state.trace = std::exchange(state, source.state).trace;
    note(run_missed ? "restore --run-missed" : "restore");
    std::ranges::copy(source.jobs, jobs.begin());
    lost_fence_ = max_fence_;
    change_leader();
    server.tree.set_time(source.time);
    pass(info.time.ms - source.time.ms);
    for (auto& [job, model] : state.models)
      if (!run_missed) model.restore(worker_return_time + definition_of(job).cancel_grace);
    const auto assigned = held_tasks();
    std::string next;
    do {
      decide([&, position = next](book& with) { next = handle_restore(with, info, position); });
    } while (!next.empty());
    finish_backlog_holds(server);
    server.decide([](book& with) { confirm_workers_after(with, {}); });
    for (const auto& name : assigned)
      follow_attempt(name);
    if (!run_missed) check_and_release_started_runs();
  }

  void dismiss(const std::string& job) {
    note("dismiss " + job);
    call(state.models.at(job).dismiss(), [&](book& with) { dismiss_held_runs(with, job, ""); });
  }

  void fill_quota(const std::string& full_job) {
    note("full quota: " + full_job);
    state.full_job = full_job;
    state.quota_changed_at = server.tree.now().ms;
    for (auto& [job, model] : state.models)
      model.quota_full = job == full_job;
  }

  void request(const run_request& wanted) {
    note("run " + request_text(wanted));
    auto& model = state.models.at(wanted.job);
    auto& runs = state.stored[wanted.job];
    const auto run = waiting_run_of(wanted, definition_of(wanted.job), model.clock);
    const bool is_free = !is_key_refused(wanted.job, run.name);
    const auto refusal = try_call([&](book& with) { request_run(with, wanted); });
    if (agree(is_free && model.request(run, wanted.now, runs.contains(run.name)), refusal))
      state.open_requests[wanted.job][run.name] = origin::manual;
    if (wanted.now && runs.contains(run.name)) runs[run.name].may_overlap = true;
  }

  /// `from` is `event`, or `failure` to deliver a failure event as the trigger recipe does.
  void send_event(const std::string& job, const std::string& key, origin from) {
    note((from == origin::event ? "event " : "failure event ") + job + ".k-" + key);
    std::string data;
    if (from == origin::failure) {
      data = state.undelivered.back();
      state.undelivered.pop_back();
      --state.expected_undelivered;
    }
    server.put_node(server.common.paths.events(job) + "/" + key, data);
    state.open_requests[job]["k-" + key] = state.models.at(job).events["k-" + key] = from;
    decide([&](book& with) { fire(with, job); });
    state.models.at(job).ring();
  }

  void start_backfill(const std::string& job, instant from, instant until, std::uint32_t at_a_time,
                      bool now, bool force) {
    if (server.decide([&](book& with) { return with.trigger(job)->backfill_from != 0; })) return;
    note("backfill " + job + " " + run_of(from) + " " + run_of(until) + " --at-a-time " +
         std::to_string(at_a_time) + (now ? " --now" : "") + (force ? " --force" : ""));
    auto names = runs_due(from - 1, std::min(until, server.tree.now().ms));
    if (definition_of(job).schedule.empty()) names.clear();
    for (const auto& name : names)
      state.open_requests[job][name] = origin::backfill;
    auto& model = state.models.at(job);
    if (!definition_of(job).schedule.empty()) model.begin_backfill({names, at_a_time, now, force});
    model.backlog.release_held(from, until, model.clock);
    decide([&](book& with) { backfill(with, job, from, until, at_a_time, {now, force}); });
  }

  void cancel(const run_name& name) {
    note("cancel " + name.job + "." + name.run);
    state.models.at(name.job).cancel(name.run);
    call(true, [&](book& with) { cancel_all(with, name.job, name.run); });
  }

  void repair(const run_name& name, bool latest = false, bool now = false) {
    note("rerun " + name.job + "." + name.run + (latest ? " --latest" : "") +
         (now ? " --now" : ""));
    if (state.models.at(name.job).backlog.contains(name.run))
      return void(call(false, [&](book& with) { rerun(with, name.job, name.run, {}); }));
    auto& stored = state.stored[name.job][name.run];
    const bool changes_revision = latest && server.decide([&](book& with) {
      return with.job(name.job)->revision != stored.revision;
    });
    const auto operation = [&](run_model& run) {
      return !(changes_revision && run.any(&task_model::in_progress)) && run.rerun();
    };
    call(state.models.at(name.job).change(name.run, operation, now),
         [&](book& with) { rerun(with, name.job, name.run, {"", latest, now}); });
    if (now && stored.state == run_state::active) stored.may_overlap = true;
  }

  void repair_failed(const std::string& job) {
    note("rerun " + job + " --failed");
    state.models.at(job).failed_to_repair = failed_runs(state.stored[job]);
    decide([&](book& with) { rerun_failed(with, job, false, ""); });
  }

  /// Returns false for a refusal.
  bool command(task_command verb, const task_name& name) {
    using enum task_command;
    constexpr std::array verbs{"succeed ", "skip ", "rerun ", "cancel ", "pause ", "resume "};
    note(verbs.at(static_cast<std::size_t>(verb)) + entry_of(name));
    const auto operation = [&, id = id_of(name.task)](run_model& run) {
      if (verb == rerun) return run.rerun(id);
      if (verb == cancel) return run.cancel(id);
      if (verb == pause || verb == resume) return run.pause(id, verb == pause);
      return run.mark(id, verb == skip ? task_state::skipped : task_state::succeeded);
    };
    return call(state.models.at(name.job).change(name.run, operation), [&](book& with) {
      if (verb == succeed) mark_success(with, name);
      if (verb == skip) skip_task(with, name);
      if (verb == rerun) scheduler::rerun(with, name.job, name.run, {name.task});
      if (verb == cancel) cancel_task(with, name);
      if (verb == pause) pause_task(with, name);
      if (verb == resume) resume_task(with, name);
    });
  }

  /// The task's worker reports. A completed source of a `for_each` lists so many items.
  void report(worker_report kind, const task_name& name, std::size_t item_count = 0) {
    constexpr std::array kinds{"complete ", "die ", "fail ", "give up ", "begin ", "heartbeat "};
    auto& task = stored(name);
    std::vector<std::string> items;
    while (kind == worker_report::complete && is_source(name) && items.size() < item_count)
      items.push_back(std::to_string(task.attempt) + "-" + std::to_string(items.size()));
    note(kinds.at(static_cast<std::size_t>(kind)) + entry_of(name) + " " +
         std::to_string(items.size()));
    const auto reply = send_report(kind, name, claim_of(name), items);
    // After a timeout, a final report only confirms the stop.
    if (modelled(name).timed_out) return follow_attempt(name);
    MODEL_EXPECT(reply == hearing::accepted || reply == hearing::give_up, "a live report is lost");
    if (kind > worker_report::die) return follow_attempt(name);
    task.listed = items;
    const bool fits = items.empty() || name.job != state.full_job;
    const bool succeeds = kind == worker_report::complete && fits;
    end_attempt(name, succeeds ? task_state::succeeded : task_state::dead, items.size());
  }

  void report_retry_later(const task_name& name, duration wait) {
    note("retry " + entry_of(name) + " after " + std::to_string(wait));
    const auto before = stored(name);
    const auto by = claim_of(name);
    state.workers.end(name, by.fence);
    decide([&](book& with) { retry_later(with, name, by, wait, ""); });
    auto& task = modelled(name);
    if (task.state == task_state::cancelling || task.outdated) return follow_attempt(name);
    const auto limit = definition_of(name.job).tasks.at(before.definition).limits.schedule_to_close;
    const auto retry_at = server.tree.now().ms + wait;
    if (limit != 0 && retry_at >= before.first_ready + limit)
      return end_attempt(name, task_state::dead);
    MODEL_EXPECT(stored(name).forgiven == before.forgiven + 1, "RetryLater uses an attempt");
    task.retry_at = retry_at;
    end_attempt(name, task_state::ready);
  }

  /// A report on an attempt that has ended can only confirm the stop of a deleted task.
  void report_late(worker_report kind, const task_name& name, const claim& by) {
    // The fleet model covers the outcomes of lost attempts.
    if (kind <= worker_report::fail && is_last_start_lost(name, by)) return;
    note("late report " + entry_of(name));
    const auto reply = send_report(kind, name, by, {});
    const auto is_about_stop = [&](const std::string& path) {
      if (path == server.common.paths.inbox(by.worker)) return true;  // The worker's stall ends.
      return kind <= worker_report::give_up &&  // `check` follows a backlog that moves on.
             (!state.models.at(name.job).backlog.is_empty() ||
              !state.models.at(name.job).failed_to_repair.empty() ||
              path.starts_with(server.common.paths.folder("triggers")) ||
              path.starts_with(server.common.paths.folder("timers")));
    };
    MODEL_EXPECT((reply == hearing::stale || reply == hearing::known) &&
                     std::ranges::all_of(server.tree.changed(), is_about_stop),
                 "a report with an old fence had an effect: " + entry_of(name));
    if (!server.tree.changed().empty()) state.models.at(name.job).note_if_idle();
    follow_backlogs();
  }

  /// Runs a decision that gives tasks to workers, or takes tasks from them.
  void move_tasks(const std::string& label, const decision& move) {
    const auto before = tasks_where(
        [](const auto& task) { return is_held(task.state) || task.state == task_state::ready; });
    std::vector<std::uint64_t> fences;
    for (const auto& name : before)
      fences.push_back(stored(name).fence);
    decide(move);
    if (server.tree.changes().empty()) return;
    note(label);
    for (std::size_t i = 0; i < before.size(); ++i) {
      const auto& task = stored(before[i]);
      MODEL_EXPECT(!state.models.at(before[i].job).is_paused || !is_held(task.state) ||
                       modelled(before[i]).has_worker(),
                   "a task of a paused job is assigned: " + entry_of(before[i]));
      if (is_held(task.state) && task.fence != fences[i]) end_attempt(before[i], task_state::ready);
      follow_attempt(before[i]);
    }
    follow_backlogs();
    for (const auto& name : held_tasks())
      follow_attempt(name);
  }

  void pass(duration time) {
    follow_backlogs();
    const auto from = server.tree.now().ms;
    server.pass(time);
    if (time > 100) note("at " + std::to_string(from + time));
    for (auto& [job, model] : state.models)
      model.clock = from + time;
    for (const auto& name : runs_due(from, from + time)) {
      note("fire time " + name);
      for (const auto& job : jobs) {
        if (job.definition.schedule.empty()) continue;
        state.models.at(job.definition.name).fire_times[*due_of(name)] = name;
        state.open_requests[job.definition.name][name] = origin::fire_time;
      }
    }
  }

  /// Returns false if no timer is due.
  bool ring_timer() {
    const auto due = server.decide([](book& with) { return due_timers(with, 1); });
    if (due.empty()) {
      check_nothing_is_due();
      return false;
    }
    const std::string entry{troupe::base_name(due.front())};
    note("timer " + entry);
    const auto owner = owner_of(entry);
    decide([](book& with) { tick(with, 1); });
    if (owner.job) state.models.at(*owner.job).ring();
    if (owner.task) follow_attempt(*owner.task);
    return true;
  }

  /// Continues an operation that did not fit one transaction. Returns false if there is none.
  bool continue_batches(const run_name& name) {
    // The run's end may have made a place for a repair of `rerun --failed`, in the same batch.
    for (const auto& entry : state.stored[name.job]) {
      const auto run = entry.first;
      if (!server.has_node(server.common.paths.bulk(name.job, run))) continue;
      note("next batch of " + run);
      decide([&](book& with) { continue_bulk(with, name.job, run); });
      return true;
    }
    const auto behind = tasks_where([](const auto& task) { return task.behind; }, true);
    if (behind.empty()) return false;
    decide([&, &group = behind.front()](book& with) {  // As the group's timer does.
      catch_up(with, group, *with.task(group));
      rearm(with, group, *with.task(group));
      settle(with);
    });
    return true;
  }

  void check() {
    follow_backlogs();
    for (const auto& job : jobs) {
      auto& runs = state.stored[job.definition.name];
      pass_on_ended_runs(job.definition);
      close_requests(job.definition.name);
      if (job.definition.overlap.policy != overlap_policy::allow) check_one_run_executes(runs);
      auto& model = state.models.at(job.definition.name);
      compare_job(job.definition.name, runs, model);
      if (has_backlogs)
        server.decide([&](book& with) { compare_backlog(with, job.definition.name, model); });
      for (auto& [name, run] : runs) {
        if (!std::exchange(run.changed, false) || run.state == run_state::active) continue;
        run.may_overlap = false;
        if (run.state == run_state::succeeded) check_succeeded_run(job.definition, run);
      }
    }
    MODEL_EXPECT(state.undelivered.size() == state.expected_undelivered, "failure events differ");
    check_restore_rules();
  }

  bool has_backlogs = false;  ///< The history includes backlogs, start times and RetryLater.

private:
  static std::deque<std::string> runs_due(instant after, instant until) {
    std::deque<std::string> names;
    for (auto due = (after / fire_interval + 1) * fire_interval; due <= until; due += fire_interval)
      names.push_back(run_of(due));
    return names;
  }

  void follow_eviction(const std::string& job, job_model& model) {
    std::erase_if(model.runs, [&](const auto& entry) {
      if (state.stored[job].contains(entry.first)) return false;
      MODEL_EXPECT(entry.second.state != run_state::active,
                   "an active run is evicted: " + entry.first);
      note("  archived " + job + "." + entry.first);
      model.archived.insert(entry.first);
      std::erase(model.failed_to_repair, entry.first);
      return true;
    });
    const auto kept = server.decide([&](book& with) { return archived_runs(with, job); });
    for (const auto& run : std::set{model.archived}) {
      if (kept.contains(run)) continue;
      MODEL_EXPECT(due_of(run), "a key is evicted: " + run);
      note("  evicted " + job + "." + run);
      model.evict(run);
    }
  }

  void check_nothing_is_due() {
    const auto now = server.tree.now().ms;
    state.workers.check_deadlines(now - 100);  // The resolution of timers.
    // A job with a full quota tries again once a second.
    if (!state.full_job.empty() || now <= state.quota_changed_at + 1'100) return;
    for (const auto& [job, model] : state.models) {
      MODEL_EXPECT(!model.backlog.has_missed(now - 100), "a start time had no effect: " + job);
      if (!model.is_line_due() && !model.is_backlog_due() &&
          (model.is_paused || !model.is_rerun_due()))
        continue;
      const auto timer = server.decide([&](book& with) { return with.trigger(job)->timer; });
      MODEL_EXPECT(!timer.empty() && !is_armed_after(timer, now),
                   "a run waits although it is its turn: " + job);
    }
  }

  void pass_on_ended_runs(const job_definition& job) {
    for (const auto& run : take_ended_runs(job)) {
      if (run.is_announced && !job.on_failure.job.empty()) ++state.expected_undelivered;
      for (const auto& other : jobs) {
        const auto& follower = other.definition;
        if (std::ranges::count(follower.follows, job.name) == 0) continue;
        if (!run.succeeded && follower.follow_rule != dependency_rule::all_done) continue;
        const bool is_pending = server.decide([&](book& with) {
          return std::ranges::count(with.trigger(follower.name)->following, run.name) > 0;
        });
        if (!state.models.at(follower.name).follow(run, is_pending)) continue;
        state.open_requests[follower.name][run.name] = origin::follows;
      }
    }
  }

  bool is_named_as_dropped(const std::string& job, const std::string& run, origin from) {
    const auto& model = state.models.at(job);
    if (model.archived.contains(run) || model.backlog.contains(run)) return true;
    if (from == origin::fire_time && model.held.contains(run)) return true;
    if (from == origin::backfill) return model.left_out.contains(run);
    if (from > origin::event || !server.has_node(server.common.paths.dropped(job))) return false;
    return server.decide([&](book& with) {
      if (from != origin::fire_time)
        return explain_job(with, job).find("no run " + run) != std::string::npos;
      return std::ranges::any_of(with.dropped(job)->ranges, [&](const auto& range) {
        return range.first <= due_of(run) && due_of(run) <= range.last;
      });
    });
  }

  void close_requests(const std::string& job) {
    std::erase_if(state.open_requests[job], [&](const auto& request) {
      return state.stored[job].contains(request.first) ||
             is_named_as_dropped(job, request.first, request.second);
    });
    auto& model = state.models.at(job);
    model.left_out.clear();
    for (auto& [name, run] : state.stored[job])
      if (run.changed && model.runs.contains(name) && !model.runs.at(name).counts)
        run.may_overlap = true;
  }

  /// Each fire time that the model holds is held, and every live fence exceeds the lost ones.
  void check_restore_rules() {
    for (const auto& [job, model] : state.models) {
      if (model.lost_until == 0) continue;
      trigger_record trigger;
      MODEL_EXPECT(decode(server.node_data(server.common.paths.trigger(job)), trigger), "corrupt");
      MODEL_EXPECT(std::ranges::equal(trigger.held, model.held, {}, run_of),
                   "the held fire times differ: " + job);
    }
    for (const auto& name : held_tasks()) {
      const auto& task = stored(name);
      MODEL_EXPECT(task.fence > lost_fence_ || task.state == task_state::cancelling,
                   "a fence from before a restore is live: " + entry_of(name));
      max_fence_ = std::max(max_fence_, task.fence);
    }
  }

  std::uint64_t max_fence_ = 0;
  std::uint32_t epoch_ = 0;
};

}  // namespace scheduler_model
