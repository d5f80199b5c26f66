/// The commands that follow one run: `explain`, `result` and `run --wait`.
#include <cstdlib>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <ostream>
#include <set>
#include <thread>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/explanation.hpp"
#include "client/commands/log_views.hpp"
#include "client/commands/missing_workers.hpp"
#include "client/commands/run_reports.hpp"
#include "client/commands/task_names.hpp"
#include "client/commands/task_verbs.hpp"
#include "client/commands/wait_reporter.hpp"
#include "codec/record_codec.hpp"
#include "core/runs/masked_result.hpp"
#include "core/znodes/layout.hpp"

namespace troupe::cli {
namespace {

using scheduler::task_record;
using scheduler::task_state;

std::optional<task_record> read_task(const task_wish& wish, const std::string& task,
                                     workplace& at) {
  const auto path = scheduler::layout{wish.mount}.task({wish.on.job, wish.on.run, task});
  task_record record;
  if (!decode(at.with.read(get_data_op{path}).data.view(), record)) return std::nullopt;
  return record;
}

tasks::describe_run_result describe_run(const task_wish& wish, task_door& door) {
  return door.call(tasks::describe_run{wish.on.job, wish.on.run, wish.mount});
}

/// The text has blanks for special characters, so errors and logs come from the call's fields.
explanation explained_lines(const tasks::describe_run_result& run) {
  auto lines = parse_explanation(run.text);
  std::vector<tasks::attempt_facts> attempts;  // In the order of the text.
  for (const auto& task : run.tasks)
    attempts.insert(attempts.end(), task.attempts.begin(), task.attempts.end());
  auto attempt = attempts.begin();
  for (auto& line : lines) {
    if (line.word(0) != "attempt" || attempt == attempts.end()) continue;
    if (auto* const error = line.field("error")) error->value = attempt->error;
    if (auto* const log = line.field("log")) log->value = attempt->log;
    ++attempt;
  }
  return lines;
}

/// The explanation has only the start of each error. Until the run moves to the history, the
/// task's record has all of it.
void complete_errors(explanation& lines, const task_wish& wish, workplace& at) {
  for (auto& line : lines) {
    auto* const error = line.word(0) == "attempt" ? line.field("error") : nullptr;
    if (error == nullptr) continue;
    for (const auto& attempt : read_task(wish, line.word(1), at).value_or(task_record{}).attempts)
      if (std::to_string(attempt.number) == line.word(2)) error->value = attempt.error;
  }
}

/// Adds `waiting` to each READY task that lacks a worker, and returns the distinct reasons.
std::set<std::string> add_missing_workers(json_value& fields, const task_wish& wish,
                                          workplace& at) {
  std::set<std::string> reasons;
  if (!fields.contains("tasks")) return reasons;
  std::map<std::string, std::string> by_definition;  // The items of a fan-out need the same worker.
  for (auto& task : fields["tasks"]) {
    if (task.at("state") != "ready") continue;
    const auto name = task.value("name", "");
    const auto [known, is_new] = by_definition.try_emplace(name.substr(0, name.find('~')));
    if (const auto record = is_new ? read_task(wish, name, at) : std::nullopt)
      known->second = read_missing_worker(at.with.native(), wish.mount, ready_class_of(*record));
    if (known->second.empty()) continue;
    task["waiting"] = known->second;
    reasons.insert(known->second);
  }
  return reasons;
}

/// Describes a task's state in a few words, with its worker or its last error.
std::string task_status(const task_record& task) {
  auto text = std::string{to_string(task.state)};
  const auto* const attempt = task.attempts.empty() ? nullptr : &task.attempts.back();
  if (task.state == task_state::ready) return text + ", waiting to be assigned";
  if (attempt == nullptr) return text;
  if (scheduler::is_held(task.state))
    return formatted("{} on {}, attempt {}", text, attempt->worker, attempt->number);
  if (task.state != task_state::dead && task.state != task_state::retry_wait) return text;
  return formatted("{}: {}", text,
                   attempt->error.empty() ? std::string{to_string(attempt->why)} : attempt->error);
}

/// Returns JOB.RUN.TASK if this process is part of a task's command, or else an empty text.
std::string own_assignment() {
  std::vector<std::string> parts;
  for (const char* variable : {"TROUPE_JOB", "TROUPE_RUN", "TROUPE_TASK"}) {
    const char* const value = std::getenv(variable);
    if (value == nullptr) return "";
    parts.emplace_back(value);
  }
  return joined(parts, ".");
}

/// Waits up to `time` for the run's end, and returns false if it is still active then.
bool await_run_end(const task_wish& wish, task_door& door, const std::string& waiter,
                   milliseconds time) try {
  const auto added =
      door.call(tasks::await_runs{.waiter = waiter,
                                  .reset = true,
                                  .add = {{wish.on.job, wish.on.run, own_assignment()}},
                                  .mount = wish.mount});
  if (!added.ended.empty()) return true;
  return !door.call(tasks::await_runs{.waiter = waiter, .wait = time, .mount = wish.mount})
              .ended.empty();
} catch (const call_refused&) {
  // The room for waits is full.
  std::this_thread::sleep_for(time);
  const auto run = describe_run(wish, door);
  return !run.summary || run.summary->state != tasks::state::active;
}

/// Prints each change of a task's state until the run has ended, is gone, or `--max-wait` has
/// passed. While the run is in the backlog, or its znodes are unreadable, it only awaits the end.
class run_follower {
public:
  run_follower(const task_wish& wish, task_door& door, workplace& at)
      : path_(scheduler::layout{wish.mount}.run(wish.on.job, wish.on.run)), wish_(wish),
        door_(door), at_(at), on_signal_([this, &wish] { end_by_signal(wish); }),
        reporter_(at.with.native(), scheduler::layout{wish.mount}, wish.on.job,
                  [this](const std::string& reason) { print_line("waiting: " + reason); }) {
    if (wish.max_wait_s >= 0)
      deadline_ = std::chrono::steady_clock::now() + milliseconds{to_milliseconds(wish.max_wait_s)};
  }

  /// Returns false if the time has run out.
  bool follow() {
    // A run can be too large to be sent with its contents, and a stream can fall behind.
    for (bool with_contents = true;; with_contents = false) {
      try {
        follow_once(with_contents);
        return !timed_out_;
      } catch (const feed_ended& end) {
        if (++restarts_ <= max_restarts) continue;
        const std::string reason = end.what();  // Its advice is for `troupe watch`.
        throw not_connected("cannot follow the run: " + reason.substr(0, reason.find("; ")));
      }
    }
  }

private:
  static constexpr int max_restarts = 10;

  /// Returns an error only if the run is over, or the time has run out.
  client::answer await_znode() {
    constexpr milliseconds max_slice{5'000};
    const auto waiter = "tasks-" + std::to_string(at_.with.native().id().value);
    for (milliseconds slice{250};; slice = std::min(2 * slice, max_slice)) {
      auto run = at_.with.native().run(read_op{get_data_op{path_}});
      if (run.why.what == client::fault::session_lost)
        throw not_connected("the session is lost; check the servers with `troupe doctor`");
      if (run.ok()) return run;
      if (deadline_) {
        const auto left = *deadline_ - std::chrono::steady_clock::now();
        slice = std::min(slice, std::chrono::ceil<milliseconds>(left));
      }
      timed_out_ = slice.count() <= 0;
      if (timed_out_ || await_run_end(wish_, door_, waiter, slice)) return run;
    }
  }

  void follow_once(bool with_contents) {
    const auto run = await_znode();
    if (!run.ok() || has_ended(run.read.data)) return;
    const auto feed = at_.with.follow(
        {path_, with_contents, with_contents ? std::nullopt : std::optional{run.zxid}, deadline_});
    for (;;) {
      const auto change = feed->next();
      timed_out_ = change.event == "deadline";
      if (timed_out_) return;
      if (change.event == "contents") {
        if (at_.with.read(get_data_op{path_}).error != error_code::ok) return;
        continue;
      }
      restarts_ = 0;
      if (change.path != path_)
        print_task(change);
      else if (change.event == "deleted" || (change.data && has_ended(*change.data)))
        is_over_ = true;
      // The tasks that ended with the run are in the same transaction.
      if (is_over_ && (change.last || change.event == "present")) return;
    }
  }

  static bool has_ended(const blob& data) {
    scheduler::run_record run;
    return decode(data.view(), run) && run.state != scheduler::run_state::active;
  }

  void print_task(const change_told& change) {
    const std::string name{base_name(change.path)};
    task_record task;
    if (name.starts_with('~') || !change.data || !decode(change.data->view(), task)) return;
    reporter_.update(name, task);
    if (task.state == task_state::blocked || task.state == task_state::assigned) return;
    const auto status = task_status(task);
    if (std::exchange(printed_[name], status) != status)
      print_line(formatted("{} {}", name, status));
  }

  /// Says that the run continues, and lets the pending signal take effect on the calling thread.
  void end_by_signal(const task_wish& wish) {
    const auto run = formatted("{} {}", wish.on.job, wish.on.run);
    const auto next = wish.key.empty()
                          ? "check it with `troupe tasks explain " + run
                          : formatted("wait again with `troupe tasks run {} --key {} --wait",
                                      wish.on.job, typed_word(wish.key));
    {
      const std::lock_guard lock{printing_};
      at_.err << "troupe: the run continues; " << harmless(next)
              << "`, or stop it with `troupe tasks cancel " << harmless(run) << '`' << std::endl;
    }
    sigset_t signals;
    ::sigemptyset(&signals);
    for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM})
      ::sigaddset(&signals, number);
    ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  }

  void print_line(const std::string& line) {
    const std::lock_guard lock{printing_};
    at_.err << utc_text(wall_clock_ms()) << ' ' << harmless(line) << std::endl;
  }

  const std::string path_;
  const task_wish& wish_;
  task_door& door_;
  workplace& at_;
  std::map<std::string, std::string> printed_;  ///< The last printed status of each task.
  int restarts_ = 0;                            ///< Streams that ended without a change.
  bool is_over_ = false, timed_out_ = false;
  std::optional<std::chrono::steady_clock::time_point> deadline_;
  std::mutex printing_;
  before_ending on_signal_;  ///< Before `reporter_`, whose thread must inherit the signal mask.
  wait_reporter reporter_;   ///< Last, because its thread uses the other members.
};

int no_result(const task_wish& wish, const std::string& reason, workplace& at) {
  at.err << "troupe: "
         << (wish.on.task.empty() ? "" : formatted("the task {} of ", harmless(wish.on.task)))
         << "the run " << wish.on.run << " has no result: " << harmless(reason) << '\n';
  return exit_refused;
}

/// Explains why the task has no record.
int missing_task(const task_wish& wish, task_door& door, workplace& at) {
  const auto described = describe_run(wish, door);
  const auto& text = described.text;
  if (!text.starts_with("run ")) return no_result(wish, text.substr(0, text.find('\n')), at);
  const auto summary = described.summary.value_or(tasks::run_facts{});
  if (summary.in_backlog) return no_result(wish, "the run has not started: " + summary.waiting, at);
  if (summary.evicted)
    return no_result(wish,
                     "the run has moved to the history early, because the scheduler was short of "
                     "room; read results sooner, or raise the job's quota, max_mount_bytes or "
                     "tree.max_bytes",
                     at);
  const auto run = scheduler::layout{wish.mount}.run(wish.on.job, wish.on.run);
  const auto tasks = at.with.read(get_children_op{run});
  if (tasks.error == error_code::no_node)
    return no_result(wish,
                     "the run has moved to the history, which keeps no results; the scheduler's "
                     "option keep_runs sets how long results are kept while there is room",
                     at);
  if (const auto error = at.with.read(get_data_op{child_path(run, wish.on.task)}).error;
      error == error_code::no_auth)
    return refused(at, child_path(run, wish.on.task), error);
  return no_result(
      wish,
      formatted("the run has no such task; `troupe tasks explain {} {}` lists its tasks",
                wish.on.job, wish.on.run),
      at);
}

/// Returns the only task on which no other depends, or an empty text if the run has no tasks.
std::string only_final_task(const task_wish& wish, task_door& door) {
  const auto run = describe_run(wish, door);
  if (!run.summary || run.summary->archived || run.summary->in_backlog) return "";
  const auto described = door.call(tasks::describe_job{
      .job = wish.on.job, .revision = run.summary->revision, .mount = wish.mount});
  const auto graph = described.definition.value_or(tasks::job{}).tasks;
  std::set<std::string> names;
  for (const auto& task : graph)
    names.insert(task.name);
  for (const auto& task : graph)
    for (const auto& upstream : task.depends_on)
      names.erase(upstream);
  if (names.size() > 1)
    throw usage_error(formatted("the run has {}; name a TASK, such as {} or {}",
                                count_of(names.size(), "final task"), *names.begin(),
                                *names.rbegin()));
  return names.empty() ? "" : *names.begin();
}

/// Adds the tenant, and a key that the run's name does not show, to the end of the run's line.
void add_key_and_tenant(explanation& lines, const tasks::run_facts& run) {
  if (lines.empty() || lines.front().word(0) != "run") return;
  auto& tokens = lines.front().tokens;
  if (!run.tenant.empty()) tokens.push_back({.key = "tenant", .value = run.tenant, .quoted = true});
  if (!run.key.empty() && !run.run.starts_with("k-"))
    tokens.push_back({.key = "key", .value = run.key, .quoted = true});
}

/// A fanned-out task has no attempts; its tasks are listed themselves.
void print_failed_logs(const json_value& tasks, const task_wish& wish, task_door& door,
                       workplace& at) {
  constexpr std::size_t max_logs = 3;
  std::size_t failed = 0;
  for (const auto& task : tasks)
    if (task.at("state") == "dead" && !task.at("attempts").empty() && ++failed <= max_logs)
      print_log_end(wish.mount, {wish.on.job, wish.on.run, task.at("name").get<std::string>()},
                    door, at);
  if (failed > max_logs) {
    const auto more = failed - max_logs;
    at.err << more << (more == 1 ? " more task failed\n" : " more tasks failed\n");
  }
}

/// Returns an empty summary if the command is about a run, or if the job cannot be read.
tasks::job_facts explained_job(const task_wish& wish, task_door& door, workplace& at) try {
  if (!wish.on.run.empty()) return {};
  const auto described = door.call(tasks::describe_job{.job = wish.on.job, .mount = wish.mount});
  return described.summary.value_or(tasks::job_facts{});
} catch (const std::runtime_error& error) {
  at.err << "troupe: cannot tell whether the job is failing: " << harmless(error.what()) << '\n';
  return {};
}

void report_failed_run(const tasks::job_facts& job, workplace& at) {
  const auto& name = job.job;
  if (!job.failing) return;
  const auto failed = std::ranges::find(job.runs, tasks::state::failed, &tasks::run_facts::state);
  at.err << "troupe: the job is failing";
  if (failed == job.runs.end())
    at.err << "; see `troupe tasks runs " << name << " --state failed`\n";
  else
    at.err << ": its run " << harmless(failed->run) << " has failed; see `troupe tasks explain "
           << name << ' ' << harmless(failed->run) << "`\n";
}

}  // namespace

int explain_run(const task_wish& wish, task_door& door, workplace& at) {
  const auto run = describe_run(wish, door);
  auto lines = explained_lines(run);
  complete_errors(lines, wish, at);
  json_value object{{"explanation", run.text}};
  object.update(explanation_fields(lines));
  const auto summary = run.summary.value_or(tasks::run_facts{});
  if (!summary.waiting.empty()) object["run"]["waiting"] = summary.waiting;
  if (!summary.started_by.empty()) object["run"]["started_by"] = summary.started_by;
  if (!summary.repaired_by.empty()) object["run"]["repaired_by"] = summary.repaired_by;
  if (!summary.key.empty()) object["run"]["key"] = summary.key;
  if (!summary.tenant.empty()) object["run"]["tenant"] = summary.tenant;
  if (summary.priority) object["run"]["priority"] = *summary.priority;
  if (summary.in_backlog) object["run"]["in_backlog"] = true;
  if (!run.waiting.empty()) object["waiting"] = run.waiting;
  const auto job = explained_job(wish, door, at);
  if (job.repairable_runs > 0 && object.contains("job"))
    object["job"]["failed_runs"] = job.repairable_runs;
  add_key_and_tenant(lines, summary);
  const auto missing = add_missing_workers(object, wish, at);
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  at.show.record(json_line(object),
                 is_terminal ? explanation_report(wish.on.job, object) : readable_text(lines));
  report_failed_run(job, at);
  report_repairable_runs(job, at);
  if (is_terminal) return exit_ok;
  report_waiting(wish.on.run, summary.waiting, at);
  for (const auto& reason : missing)
    at.err << "troupe: waiting: " << reason << '\n';
  return exit_ok;
}

int show_result(const task_wish& wish, task_door& door, workplace& at) {
  if (wish.on.task.empty()) {
    auto named = wish;
    named.on.task = only_final_task(wish, door);
    return named.on.task.empty() ? missing_task(wish, door, at) : show_result(named, door, at);
  }
  const auto task = read_task(wish, wish.on.task, at);
  if (!task) return missing_task(wish, door, at);
  if (task->expanded && task->items == 0)
    return no_result(wish, "its fan-out has no items; check the task that its for_each names", at);
  if (task->expanded || (task->items > 0 && task->state == task_state::succeeded))
    return no_result(
        wish, formatted("it is fanned out; name one of its tasks, such as {}~0", wish.on.task), at);
  if (task->state != task_state::succeeded)
    return no_result(wish,
                     formatted("its state is {}; see `troupe tasks explain {} {}`",
                               task_status(*task), wish.on.job, wish.on.run),
                     at);
  if (const auto reason = scheduler::incomplete_reason(*task); !reason.empty()) {
    at.err << "troupe: the result of the task " << harmless(wish.on.task)
           << " is incomplete: " << harmless(reason) << '\n';
    return exit_failure;
  }
  json_value object{{"job", wish.on.job}, {"run", wish.on.run}, {"task", wish.on.task}};
  const auto encoded = base64_if_binary(task->result);
  object[encoded ? "result_base64" : "result"] = encoded.value_or(task->result);
  at.show.record(json_line(object), task->result);
  return exit_ok;
}

int wait_for_run(const task_wish& wish, task_door& door, workplace& at) {
  at.show.record("", wish.on.run + "\n");
  bool in_time = false;
  try {
    in_time = run_follower{wish, door, at}.follow();
  } catch (const not_connected&) {
    // A user who takes this for a failed run would start the job a second time.
    at.err
        << "troupe: the wait has ended, but that does not stop the run; see `troupe tasks explain "
        << wish.on.job << ' ' << wish.on.run << "`\n";
    throw;
  }
  explanation lines;
  try {
    lines = explained_lines(describe_run(wish, door));
  } catch (const call_refused& error) {
    at.err << "troupe: cannot read the outcome of the run " << wish.on.run << ": " << error.what()
           << '\n';
    return exit_failure;
  }
  complete_errors(lines, wish, at);
  const auto fields = explanation_fields(lines);
  const auto state = fields.value(json_value::json_pointer{"/run/state"}, "unknown");
  if (state == "active" && in_time) {
    at.err << "troupe: the run is active, but this client cannot follow it; if it lacks permission "
              "to read the run's znodes, pass --auth\n";
    return exit_refused;
  }
  const json_value object{{"run", wish.on.run},
                          {"state", state},
                          {"tasks", fields.value("tasks", json_value::array())}};
  at.show.record(json_line(object), "");
  print_failed_logs(object.at("tasks"), wish, door, at);
  at.err << "run " << wish.on.run << ": " << state;
  if (state == "active") at.err << " after --max-wait; the run goes on";
  if (state != "succeeded")
    at.err << "; see `troupe tasks explain " << wish.on.job << ' ' << wish.on.run << '`';
  at.err << '\n';
  return state == "succeeded" ? exit_ok : state == "active" ? exit_refused : exit_failure;
}

}  // namespace troupe::cli
