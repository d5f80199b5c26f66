/// The calls of clients: each is one decision.

#include <algorithm>
#include <utility>

#include "codec/overview_codec.hpp"
#include "decisions/calls/control.hpp"
#include "decisions/calls/native.hpp"
#include "decisions/runs/deleting.hpp"
#include "decisions/runs/history.hpp"
#include "decisions/runs/triggers.hpp"
#include "scheduler_actor.hpp"

namespace scheduler {

using troupe::sdk::bad_call;
using troupe::sdk::recipe_call;

namespace {

constexpr std::int64_t longest_poll_ms = 60'000;

std::size_t do_control(book& with, const control_call& call) {
  switch (call.what) {
  case action::pause_job:
    pause_job(with, call.on.job, true);
    return 0;
  case action::resume_job:
    pause_job(with, call.on.job, false);
    return 0;
  case action::cancel_run:
    cancel_all(with, call.on.job, call.on.run);
    return 0;
  case action::rerun:
    return rerun(with, call.on.job, call.on.run);
  case action::pause_task:
    pause_task(with, call.on);
    return 1;
  case action::resume_task:
    resume_task(with, call.on);
    return 1;
  case action::cancel_task:
    cancel_task(with, call.on);
    return 1;
  case action::skip_task:
    skip_task(with, call.on);
    return 1;
  case action::mark_success:
    mark_success(with, call.on);
    return 1;
  case action::delete_job:
    delete_job(with, call.on.job);
    return 0;
  case action::delete_run:
    delete_run(with, call.on.job, call.on.run);
    return 0;
  case action::set_priority:
    set_priority(with, call.on, call.priority);
    return 1;
  case action::pause_all:
    pause_all(with, true);
    return 0;
  case action::resume_all:
    pause_all(with, false);
    return 0;
  case action::stop_backfill:
    stop_backfill(with, call.on.job);
    return 0;
  }
  return 0;
}

void check_run(std::string_view name) {
  if (is_run(name)) return;
  throw bad_call("the run \"" + std::string{name.substr(0, 80)} +
                 "\": a run is called after its instant, such as 20261122T050000Z, or k-KEY");
}

/// What is no name leads to no path.
void check_name(std::string_view what, std::string_view name) {
  if (is_name(name)) return;
  throw bad_call(std::string{what} + " \"" + std::string{name.substr(0, 80)} +
                 "\": a name is 1 to 64 of a-z A-Z 0-9 _ and -");
}

bool is_about_whole_run(action what) {
  return what == action::cancel_run || what == action::rerun || what == action::delete_run;
}

void check_names(const control_call& call) {
  if (call.what == action::pause_all || call.what == action::resume_all) return;
  check_name("the job", call.on.job);
  if (call.what == action::pause_job || call.what == action::resume_job ||
      call.what == action::delete_job || call.what == action::stop_backfill) {
    return;
  }
  check_run(call.on.run);
  if (is_about_whole_run(call.what)) return;
  if (!task_of(entry_of(call.on)))
    throw bad_call("the task \"" + call.on.task.substr(0, 80) +
                   "\": a task is called as in the job's definition, one of many with ~ and its "
                   "number");
}

}  // namespace

void scheduler_actor::serve_all() {
  const auto on = [this](std::uint16_t number, const char* called, method how) {
    serve(scheduler_interface_id(), number, called,
          [this, how](const recipe_call& call) { handle(call, how); });
  };
  on(0, "define_job", &scheduler_actor::define_job);
  on(1, "start_run", &scheduler_actor::start_run);
  on(2, "backfill", &scheduler_actor::start_backfill);
  on(3, "control", &scheduler_actor::control);
  on(4, "set_pool", &scheduler_actor::limit_pool);
  on(5, "describe_run", &scheduler_actor::describe_run);
  on(6, "register", &scheduler_actor::register_caller);
  on(7, "poll", &scheduler_actor::poll);
  on(8, "report", &scheduler_actor::report);
  on(9, "list_runs", &scheduler_actor::list_runs);
  on(10, "run_once", &scheduler_actor::run_once);
  on(11, "delete_pool", &scheduler_actor::delete_pool);
  on(12, "describe_task", &scheduler_actor::describe_task);
  on(13, "list_jobs", &scheduler_actor::list_jobs);
  on(14, "describe_job", &scheduler_actor::describe_job);
  on(15, "list_workers", &scheduler_actor::list_workers);
}

void scheduler_actor::handle(const recipe_call& call, method how) {
  // A run may end with it, and the next one may begin by a schedule in a zone that is not read yet.
  if (!ready_) return void(early_.emplace_back(call, how));
  try {
    (this->*how)(call);
  } catch (const bad_call& wrong) {
    refuse(call.number, troupe::error_code::bad_arguments, wrong.what());
  }
}

void scheduler_actor::define_job(const recipe_call& call) {
  auto job = read_define_job(call);
  if (const auto error = move_zone_prefix(job.schedule, job.zone)) throw bad_call(error->message);
  std::string why;
  if (!know_zone(job.zone, why)) throw bad_call(why);
  decide(
      "define_job", {call.number, call.who, right::to_control}, read_asked(call),
      [job = std::move(job)](book& with) { return scheduler::define_job(with, job); },
      write_defined);
}

void scheduler_actor::start_run(const recipe_call& call) {
  auto ask = read_start_run(call);
  check_name("the job", ask.job);
  decide(
      "start_run", {call.number, call.who, right::to_control}, read_asked(call),
      [ask = std::move(ask)](book& with) { return request_run(with, ask); }, write_started);
}

void scheduler_actor::start_backfill(const recipe_call& call) {
  const auto ask = read_backfill(call);
  check_name("the job", ask.job);
  decide(
      "backfill", {call.number, call.who, right::to_control}, read_asked(call),
      [ask](book& with) {
        backfill(with, ask.job, ask.from, ask.until, ask.at_a_time);
        return true;
      },
      [](bool) { return write_backfilled(); });
}

void scheduler_actor::control(const recipe_call& call) {
  const auto ask = read_control(call);
  check_names(ask);
  caller by{call.number, call.who, right::to_control};
  if (is_about_whole_run(ask.what)) by.awaits = run_name{ask.on.job, ask.on.run};
  decide(
      "control", by, read_asked(call), [ask](book& with) { return do_control(with, ask); },
      write_controlled);
}

void scheduler_actor::limit_pool(const recipe_call& call) {
  const auto ask = read_set_pool(call);
  decide(
      "set_pool", {call.number, call.who, right::to_control}, read_asked(call),
      [ask](book& with) {
        set_pool(with, ask.pool, ask.limit, ask.paused);
        return true;
      },
      [](bool) { return write_pool_set(); });
}

void scheduler_actor::delete_pool(const recipe_call& call) {
  decide(
      "delete_pool", {call.number, call.who, right::to_control}, read_asked(call),
      [pool = read_delete_pool(call)](book& with) {
        scheduler::delete_pool(with, pool);
        return true;
      },
      [](bool) { return write_pool_deleted(); });
}

void scheduler_actor::describe_run(const recipe_call& call) {
  const auto [job, run] = read_describe_run(call);
  check_name("the job", job);
  if (!run.empty()) check_run(run);
  decide(
      "describe_run", {call.number, call.who, right::to_look}, {},
      [of_job = job, of_run = run](book& with) { return find_outcome(with, of_job, of_run); },
      write_described);
}

void scheduler_actor::describe_task(const recipe_call& call) {
  const auto name = read_describe_task(call);
  check_names({action::skip_task, name});
  decide(
      "describe_task", {call.number, call.who, right::to_look}, {},
      [name, rights = call.who](book& with) { return details_of(with, name, rights); },
      write_task_details);
}

void scheduler_actor::list_runs(const recipe_call& call) {
  auto ask = read_list_runs(call);
  if (!ask.job.empty()) check_name("the job", ask.job);
  decide(
      "list_runs", {call.number, call.who, right::to_look}, {},
      [ask = std::move(ask)](book& with) { return scheduler::list_runs(with, ask); }, write_runs);
}

void scheduler_actor::list_jobs(const recipe_call& call) {
  decide(
      "list_jobs", {call.number, call.who, right::to_look}, {},
      [after = read_list_jobs(call), rights = call.who](book& with) {
        return scheduler::list_jobs(with, after, rights);
      },
      write_jobs);
}

void scheduler_actor::describe_job(const recipe_call& call) {
  const auto wanted = read_describe_job(call);
  check_name("the job", wanted.job);
  decide(
      "describe_job", {call.number, call.who, right::to_look}, {},
      [wanted, rights = call.who](book& with) {
        return scheduler::describe_job(with, wanted.job, wanted.revision, rights);
      },
      write_job);
}

void scheduler_actor::list_workers(const recipe_call& call) {
  decide(
      "list_workers", {call.number, call.who, right::to_look}, {},
      [after = read_list_workers(call), rights = call.who](book& with) {
        return scheduler::list_workers(with, after, rights);
      },
      write_workers);
}

void scheduler_actor::run_once(const recipe_call& call) {
  auto ask = read_run_once(call);
  decide(
      "run_once", {call.number, call.who, right::to_run_once}, read_asked(call),
      [ask = std::move(ask), session = call.session](book& with) {
        return scheduler::run_once(with, ask.name, ask.slot, session);
      },
      write_once);
}

void scheduler_actor::register_caller(const recipe_call& call) {
  const auto [worker, record] = read_register(call);
  decide(
      "register", {call.number, call.who, right::to_work}, {},
      [id = worker, text = record, session = call.session](book& with) {
        register_worker(with, id, text, session);
        return true;
      },
      [](bool) { return write_registered(); });
}

void scheduler_actor::report(const recipe_call& call) {
  auto said = read_report_call(call);
  numbers_.reports.add(said.second.size());
  decide(
      "report", {call.number, call.who, right::of_own_worker}, {},
      [said = std::move(said), session = call.session](book& with) {
        return hear(with, said.first, said.second, session);
      },
      write_reported);
}

// ---------------------------------------------------- workers that wait for something

void scheduler_actor::poll(const recipe_call& call) {
  auto ask = read_poll(call);
  check_name("the worker", ask.worker);
  std::sort(ask.known.begin(), ask.known.end());
  const auto number = call.number;
  const auto wait =
      std::min(ask.timeout_ms < 0 ? longest_poll_ms : ask.timeout_ms, longest_poll_ms);
  auto& waiting = polls_[number];
  waiting.what = std::move(ask);
  waiting.session = call.session;
  if (wait > 0) {
    waiting.limit = after(troupe::milliseconds{wait}, [this, number] { look_again(number, true); });
  }
  look_again(number, wait <= 0);
}

/// Answers if there is something new, or if this is the `last` time to look. What changes while it
/// looks is seen by one more look: a worker may get hundreds of tasks at once.
void scheduler_actor::look_again(std::uint64_t call, bool last) {
  const auto found = polls_.find(call);
  if (found == polls_.end()) return;
  found->second.last = found->second.last || last;
  found->second.again = found->second.looking;
  if (std::exchange(found->second.looking, true)) return;
  transact(
      "poll",
      [with_all = common(), worker = found->second.what.worker,
       session = found->second.session](troupe::decision_tree& tree) {
        book with{tree, *with_all, 0};
        return inbox_of(with, worker, session);
      },
      [this, call](const troupe::sdk::decided<texts>& outcome) {
        const auto waiting = polls_.find(call);
        if (waiting == polls_.end()) return;
        waiting->second.looking = false;
        if (outcome.value == nullptr) {
          polls_.erase(waiting);
          return refuse(call, outcome.error, outcome.why);
        }
        std::vector<std::string> names;
        for (const auto& one : *outcome.value)
          names.push_back(one.first);
        if (names == waiting->second.what.known) {
          if (waiting->second.again) return look_again(call, false);
          if (!waiting->second.last) return;
        }
        polls_.erase(waiting);
        answer(call, write_polled(*outcome.value));
      });
}

void scheduler_actor::on_cancel(std::uint64_t call) {
  const auto early =
      std::erase_if(early_, [&](const auto& one) { return one.first.number == call; });
  if (polls_.erase(call) > 0 || early > 0 || bulk_.remove_call(call))
    refuse(call, troupe::error_code::operation_timeout, "cancelled");
}

void scheduler_actor::on_forget(std::uint64_t call) {
  polls_.erase(call);
  bulk_.remove_call(call);
  std::erase_if(early_, [&](const auto& one) { return one.first.number == call; });
}

}  // namespace scheduler
