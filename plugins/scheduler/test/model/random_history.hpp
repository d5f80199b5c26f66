/// Random jobs, and random operations of workers, operators and the clock.
#pragma once

#include <span>

#include <troupe/base/prng.hpp>

#include "decisions/workers/preempting.hpp"
#include "decisions/workers/rebalancing.hpp"
#include "list_call.hpp"

namespace scheduler_model {

inline task_graph random_graph(troupe::prng& random, std::size_t max_tasks) {
  task_graph graph(1 + random.below(max_tasks));
  for (std::size_t i = 0; i < graph.size(); ++i) {
    auto& node = graph[i];
    node.rule = static_cast<dependency_rule>(random.below(4));
    for (std::size_t up = 0; up < i; ++up) {
      if (random.chance(1, 2)) continue;
      node.upstream.push_back(up);
      if (!graph[up].is_group() && random.chance(1, 4)) node.source = up;
    }
    if (!node.source && random.chance(1, 6)) node.shards = 2;
  }
  return graph;
}

inline void randomise_task(troupe::prng& random, task_definition& task) {
  task.retry.backoff = 300;
  task.retry.most_attempts = 2;
  task.retry.most_losses = 2;
  task.priority = static_cast<std::int32_t>(random.below(3));
  task.needs.needs["cpu"] = static_cast<std::int64_t>(random.below(3));
  if (random.chance(1, 2)) task.needs.pool = "p";
  if (random.chance(1, 8)) task.needs.labels = {"gpu"};
  if (random.chance(1, 4)) task.needs.spread = "zone";
  if (random.chance(1, 8)) task.delay = 200;
  if (random.chance(1, 8)) task.promise = 5'000;
  if (random.chance(1, 8)) task.limits = {9'000, 6'000, 20'000, 3'000};
  if (random.chance(1, 5)) task.limits.start_to_close = 1'000;
  if (random.chance(1, 8)) task.limits.schedule_to_close = 4'000;
}

inline modelled_job random_job(troupe::prng& random, const std::string& name,
                               std::size_t max_tasks) {
  modelled_job job{name, random_graph(random, max_tasks)};
  auto& definition = job.definition;
  definition.overlap = {static_cast<overlap_policy>(random.below(4)),
                        static_cast<std::uint32_t>(1 + random.below(4)),
                        static_cast<std::uint32_t>(1 + random.below(2))};
  if (random.chance(1, 4)) definition.overlap.most_active = 3'000;
  definition.misfire = {static_cast<misfire_policy>(random.below(3)), 2,
                        random.chance(1, 3) ? 2'000 : 60'000, random.chance(1, 4) ? 15'000 : 0};
  definition.grace = 2'000;
  definition.cancel_grace = random.chance(1, 2) ? 2'000 : 6'000;
  if (random.chance(1, 4)) definition.promise = 8'000;
  for (std::size_t i = 0; i < definition.tasks.size(); ++i) {
    randomise_task(random, definition.tasks[i]);
    std::swap(definition.tasks[i], definition.tasks[random.below(i + 1)]);
  }
  return job;
}

/// Either one job with a large graph, or three small jobs with all sources of runs.
inline std::vector<modelled_job> random_jobs(troupe::prng& random) {
  if (random.chance(1, 2)) return {random_job(random, "etl", 7)};
  std::vector jobs{random_job(random, "handler", 1), random_job(random, "etl", 3),
                   random_job(random, "follower", 2)};
  auto &handler = jobs[0].definition, &etl = jobs[1].definition, &follower = jobs[2].definition;
  etl.schedule = "@every 10s";
  if (random.chance(1, 4)) handler.schedule = etl.schedule;
  etl.on_failure.job = follower.on_failure.job = handler.name;
  follower.follows = {etl.name};
  if (random.chance(1, 2)) follower.follow_rule = dependency_rule::all_done;
  return jobs;
}

/// One small job, or three with all sources of runs. Most of them have a backlog.
inline std::vector<modelled_job> random_jobs_with_backlogs(troupe::prng& random) {
  auto jobs = random_jobs(random);
  if (jobs.size() == 1) jobs = {random_job(random, "etl", 2)};
  for (auto& job : jobs) {
    auto& overlap = job.definition.overlap;
    if (random.chance(3, 4)) overlap.backlog = static_cast<std::uint32_t>(1 + random.below(12));
    if (random.chance(1, 2)) overlap.policy = overlap_policy::allow;
  }
  return jobs;
}

class random_history {
public:
  random_history(lockstep& both, troupe::prng& random) : both_(both), random_(random) {}

  void run() {
    add_worker();
    const bool has_restores = random_.chance(1, 3);
    if (both_.jobs.size() > 1 && random_.chance(1, 4)) begin_with_backfill();
    for (int i = 0; i < (both_.has_backlogs ? 150 : 200); ++i) {
      both_.begin_step();
      both_.loses_decisions = random_.chance(1, 10);
      both_.pass(1);
      step();
      both_.check();
      if (i % 10 == 0) both_.audit();
      if (has_restores && random_.chance(1, 25)) back_up_or_restore();
    }
    finish();
  }

private:
  template <class Range>
  auto& pick(Range& range) {
    return *std::next(range.begin(), static_cast<std::ptrdiff_t>(random_.below(range.size())));
  }
  std::string new_key() { return std::to_string(++last_key_); }

  /// Leaves a past to evict, and a backfill whose range includes some of it.
  void begin_with_backfill() {
    const auto defined = both_.server.tree.now().ms;
    for (int i = 0; i < 3; ++i) {
      both_.pass(fire_interval);
      finish();
    }
    both_.start_backfill("etl", defined - 2 * fire_interval, defined + fire_interval, 1, false,
                         random_.chance(1, 4));
    both_.check();
  }

  void step() {
    if (both_.has_backlogs && random_.chance(1, 4)) return use_backlog();
    const auto choice = random_.below(108);
    if (choice < 30) return report();
    if (choice < 50) return assign();
    if (choice < 70) return operate();
    if (choice < 80) return request_a_run();
    if (choice < 92) return pass_time();
    if (choice < 95) return add_worker();
    if (choice < 100) return disturb();
    if (choice < 104) return evict();
    if (choice < 106) return pause_or_resume();
    delete_run_or_job();
  }

  void use_backlog() {
    auto& job = pick(both_.jobs).definition;
    const auto& waiting = both_.state.models.at(job.name).backlog.runs;
    const auto choice = random_.below(22);
    if (choice >= 20) return both_.repair_failed(job.name);
    if (choice < 3) return postpone_tasks();
    if (choice < 9) return submit_burst(job.name);
    if (const auto held = both_.held_tasks(); choice < 13 && !held.empty())
      return both_.report_retry_later(pick(held), static_cast<duration>(random_.below(5'000)));
    if (choice == 13) return redefine(job);
    if (waiting.empty()) return submit_burst(job.name);
    const auto run = pick(waiting);
    if (run.state == backlog_model::held && random_.chance(1, 2))
      return both_.start_backfill(job.name, run.since, run.since + 3'000, 1, false, false);
    if (choice < 16) return both_.cancel({job.name, run.name});
    if (choice == 16) return both_.remove_run({job.name, run.name});
    if (choice == 17) return both_.repair({job.name, run.name});
    if (choice == 18) return set_waiting_priority({job.name, run.name});
    both_.request({job.name, {run.name.substr(2)}, random_.chance(1, 2)});
  }

  void set_waiting_priority(const run_name& name) {
    const auto priority = static_cast<std::int32_t>(random_.below(3));
    both_.state.models.at(name.job).set_waiting_priority(name.run, priority);
    both_.move_tasks("priority " + name.job + "." + name.run + " " + std::to_string(priority),
                     [&](book& with) { set_run_priority(with, name, priority); });
  }

  /// Whole seconds make runs come due together.
  void postpone_tasks() {
    assign();
    both_.check();
    for (auto count = 1 + random_.below(4); count > 0; --count, both_.check()) {
      const auto held = both_.held_tasks();
      if (held.empty()) return;
      both_.report_retry_later(pick(held), static_cast<duration>(1'000 * random_.below(4)));
    }
  }

  void submit_burst(const std::string& job) {
    if (random_.chance(1, 2)) return submit_list(job);
    for (auto count = 1 + random_.below(4); count > 0; --count, both_.check())
      both_.request(new_request(job));
  }

  /// Some keys occur twice, or have a run already. The answer may be lost.
  void submit_list(const std::string& job) {
    const bool now = random_.chance(1, 8);
    list_call list{both_, job};
    for (auto count = 1 + random_.below(8); count > 0; --count) {
      auto request = now ? run_request{job, {new_key()}, true} : new_request(job);
      if (random_.chance(1, 5)) request.inputs.key = std::to_string(last_key_ - random_.below(4));
      list.add(std::move(request));
    }
    while (list.send(random_.chance(1, 4) ? 1 + random_.below(20) : 0) && random_.chance(1, 3)) {
      both_.check();
      if (random_.chance(1, 2)) both_.change_leader();
    }
  }

  run_request new_request(const std::string& job) {
    run_request request{job, {new_key()}};
    request.inputs.tenant = std::string(random_.below(3), 't');
    request.inputs.priority = static_cast<std::int32_t>(random_.below(4)) - 1;
    // Whole seconds make equal start times likely.
    const auto time = static_cast<duration>(1'000 * random_.below(random_.chance(1, 8) ? 40 : 6));
    const auto choice = random_.below(8);
    if (choice == 0) request.delay = time;
    if (choice == 1) request.start_at = both_.server.tree.now().ms / 1'000 * 1'000 + time;
    return request;
  }

  void redefine(job_definition& job) {
    job.overlap.backlog = static_cast<std::uint32_t>(4 * random_.below(4));
    if (job.overlap.most_active <= max_listed_runs)
      job.overlap.most_active = static_cast<std::uint32_t>(1 + random_.below(6));
    pick(job.tasks).priority = static_cast<std::int32_t>(random_.below(3));
    both_.define(job);
  }

  void evict() {
    const auto& job = pick(both_.jobs).definition.name;
    both_.evict(job, 1 + random_.below(30));
  }

  void pause_or_resume() {
    for (const auto& [job, model] : both_.state.models)
      if (model.is_paused) return both_.pause(job, false);
    if (random_.chance(1, 2)) return;
    both_.pause(pick(both_.jobs).definition.name, true);
    both_.pass(static_cast<duration>(random_.below(30'000)));
  }

  /// The jobs after a deleted one may follow it, so they are deleted and defined again too.
  void delete_run_or_job() {
    if (const auto& [job, runs] = pick(both_.state.stored); random_.chance(3, 4)) {
      if (!runs.empty()) both_.remove_run({job, pick(runs).first});
      return;
    }
    const auto jobs = std::span{both_.jobs}.subspan(random_.below(both_.jobs.size()));
    for (auto job = jobs.rbegin(); job != jobs.rend(); ++job) {
      job->definition.overlap.policy = static_cast<overlap_policy>(random_.below(4));
      both_.remove_job(*job);
    }
    for (const auto& job : jobs)
      both_.define(job.definition);
  }

  void assign() {
    both_.move_tasks("assign", [](book& with) { assign_batch(with, {8, 256, 256}); });
  }

  void pass_time() {
    for (const auto& name : both_.held_tasks())
      if (random_.chance(1, 3)) both_.report(worker_report::begin, name);
    both_.pass(static_cast<duration>(random_.below(5'000)));
    while (random_.chance(9, 10) && both_.ring_timer())
      both_.check();
  }

  void request_a_run() {
    const auto& job = pick(both_.jobs).definition;
    if (both_.jobs.size() == 1 && both_.state.stored[job.name].size() >= 2) return report();
    if (!both_.state.undelivered.empty() && random_.chance(2, 3))
      return both_.send_event("handler", new_key(), origin::failure);
    const bool now = random_.chance(1, 6);
    if (!job.schedule.empty() && random_.chance(1, 3)) {
      const auto periods =
          both_.server.tree.now().ms / fire_interval - static_cast<duration>(random_.below(12));
      const auto from = periods * fire_interval;
      const bool force = random_.chance(1, 6);
      return both_.start_backfill(job.name, from, from + 2 * fire_interval,
                                  std::min(random_.chance(1, 5) ? 2U : 1U, job.overlap.most_active),
                                  now, force);
    }
    if (random_.chance(1, 3)) return both_.send_event(job.name, new_key(), origin::event);
    if (both_.has_backlogs && random_.chance(1, 4)) return submit_list(job.name);
    const auto key = random_.chance(1, 5) ? std::to_string(last_key_) : new_key();
    both_.request({job.name, {key}, now});
  }

  void report() {
    for (const auto& command : std::vector{both_.state.workers.commands}) {
      if (command.is_assigned || random_.chance(4, 5)) continue;
      both_.report_late(static_cast<worker_report>(random_.below(6)), command.task,
                        command.as_claim());
    }
    const auto held = both_.held_tasks();
    if (held.empty()) return assign();
    const auto& name = pick(held);
    const auto kind = static_cast<worker_report>(random_.below(2) * random_.below(6));
    const auto by = both_.claim_of(name);
    both_.report(random_.chance(1, 6) ? worker_report::die : kind, name, random_.below(3));
    both_.check();
    claims_.emplace_back(name, by);
    const auto& [old_name, old_claim] = pick(claims_);
    if (std::ranges::count(both_.held_tasks(), old_name) == 0 ||
        both_.claim_of(old_name).fence != old_claim.fence)
      both_.report_late(kind, old_name, old_claim);
  }

  void operate() {
    const auto& [job, runs] = pick(both_.state.stored);
    if (runs.empty()) return request_a_run();
    const auto& [run, record] = pick(runs);
    task_name name{job, run, pick(record.parts).first};
    const auto choice = random_.below(20);
    for (const auto& [part, task] : record.parts) {
      if (task.state == task_state::dead && random_.chance(1, 3)) name.task = part;
      if (task.state == task_state::paused && random_.chance(1, 3))
        return void(both_.command(task_command::resume, {job, run, part}));
    }
    if (random_.chance(1, 3)) both_.batch_size = 2 + random_.below(3);
    if (choice == 0) {
      both_.cancel({job, run});
    } else if (choice < 6) {
      both_.repair({job, run}, choice == 1, choice == 2);
    } else {
      both_.command(static_cast<task_command>(random_.below(choice < 13 ? 3 : 6)), name);
    }
    finish_batches({job, run}, choice != 0);
  }

  /// Between two batches, the leader changes, and a worker may complete a task.
  void finish_batches(const run_name& run, bool is_repair) {
    const auto is_working = [](const auto& task) {
      return modelled_state(task.state) == task_state::running;
    };
    for (int batches = 0; both_.batch_size > 0; ++batches) {
      MODEL_EXPECT(batches < 200, "the batches do not end");
      both_.change_leader();
      for (const auto& name : both_.tasks_where(is_working)) {
        if (is_repair && name.job == run.job && name.run == run.run && random_.chance(1, 4) &&
            both_.state.full_job.empty() &&
            both_.server.has_node(both_.server.common.paths.bulk(run.job, run.run)))
          both_.report(worker_report::complete, name, random_.below(3));
      }
      if (!both_.continue_batches(run)) both_.batch_size = 0;
    }
  }

  void add_worker() {
    const auto worker = "w" + std::to_string(random_.below(3));
    if (!sessions_.try_emplace(worker, ++last_session_).second) return;
    both_.server.worker(worker, last_session_,
                        random_.chance(2, 3) ? "slots: 3\nlabels: gpu, zone-a\nresource-cpu: 4"
                                             : "slots: 2\nresource-cpu: 3");
  }

  void lose_worker() {
    const auto worker = sessions_.extract(pick(sessions_).first);
    both_.server.tree.close({worker.mapped()});
    both_.state.workers.end_session(worker.key());
    for (bool more = true; more; both_.check()) {
      both_.move_tasks("lose " + worker.key(),
                       [&](book& with) { more = sweep(with, worker.key(), 1).more; });
    }
    if (sessions_.empty()) add_worker();
  }

  void disturb() {
    if (!both_.state.full_job.empty()) return both_.fill_quota("");
    auto& job = pick(both_.jobs).definition;
    switch (random_.below(8)) {
    case 0:
      return both_.fill_quota(job.name);
    case 1:
      return both_.move_tasks("preempt", [](book& with) { preempt(with, {8, 256, 256}); });
    case 2:
      return both_.move_tasks("rebalance", [](book& with) { rebalance(with, {100, 8, 256}, ""); });
    case 3:
      pick(job.tasks).needs.pool = random_.chance(1, 2) ? "p" : "";
      return both_.define(job);
    case 4:
      return raise_priority();
    case 5:
      return both_.change_leader();
    default:
      return lose_worker();
    }
  }

  /// One backup may be restored several times. Sessions survive, as they do on a survivor.
  void back_up_or_restore() {
    if (!backup_ || random_.chance(1, 4)) {
      backup_.emplace(both_.backup(), sessions_);
      return;
    }
    if (random_.chance(1, 3)) return both_.dismiss("etl");
    both_.pass(static_cast<duration>(random_.below(20'000)));
    both_.restore(backup_->first, random_.chance(1, 4));
    sessions_ = backup_->second;
    both_.check();
    both_.audit();
  }

  void raise_priority() {
    const auto names = both_.tasks_where([](const auto& task) { return !is_over(task.state); });
    if (names.empty()) return;
    auto name = pick(names);
    // A repair may delete an item, and the model has only one priority for a run.
    if (both_.has_backlogs) name.task.resize(1);
    both_.state.models.at(name.job).raise_priority(name.run, 7);
    both_.move_tasks("set priority", [&](book& with) { set_priority(with, name, 7); });
  }

  /// With a reliable worker and no operator, every request is served and every run ends.
  void finish() {
    both_.loses_decisions = false;
    both_.fill_quota("");
    for (const auto& [job, model] : both_.state.models)
      if (model.is_paused) both_.pause(job, false);
    both_.server.worker("good", ++last_session_, "slots: 50\nlabels: gpu\nresource-cpu: 500");
    const auto is_paused = [](const auto& task) { return task.state == task_state::paused; };
    for (std::vector<task_name> names; !(names = both_.tasks_where(is_paused)).empty();) {
      both_.command(task_command::resume, names.front());
      both_.check();
    }
    for (int round = 0; !unfinished_work().empty(); ++round) {
      MODEL_EXPECT(round < 500, unfinished_work());
      if (!both_.state.undelivered.empty()) both_.send_event("handler", new_key(), origin::failure);
      both_.check();
      bool has_start_times = false;
      for (const auto& [job, model] : both_.state.models) {
        if (!model.backlog.held_runs().empty()) both_.dismiss(job);
        has_start_times = has_start_times || model.backlog.count(backlog_model::scheduled) > 0;
        both_.check();
      }
      both_.pass(has_start_times ? 1'000 : 100);
      for (int rings = 0; both_.ring_timer(); both_.check())
        MODEL_EXPECT(++rings < 200, "a timer rings without end");
      assign();
      for (const auto& name : both_.held_tasks()) {
        both_.report(worker_report::complete, name, 2);
        both_.check();
      }
    }
    both_.audit();
  }

  std::string unfinished_work() {
    for (const auto& [job, requests] : both_.state.open_requests) {
      if (requests.empty()) continue;
      return "a request has no run and is not named as dropped: " + job + "." +
             requests.begin()->first;
    }
    for (const auto& [job, model] : both_.state.models)
      if (!model.backlog.runs.empty() || !model.failed_to_repair.empty())
        return "a backlog does not drain, or a failed run is not repaired: " + job;
    const auto open = both_.tasks_where([](const auto& task) { return !is_over(task.state); });
    if (!open.empty()) return "a task does not end: " + entry_of(open.front());
    return both_.state.undelivered.empty() ? "" : "failures do not end";
  }

  lockstep& both_;
  troupe::prng& random_;
  std::map<std::string, std::uint64_t> sessions_;
  std::optional<std::pair<lockstep_backup, decltype(sessions_)>> backup_;
  std::vector<std::pair<task_name, claim>> claims_;
  std::uint64_t last_key_ = 100, last_session_ = 0;
};

}  // namespace scheduler_model
