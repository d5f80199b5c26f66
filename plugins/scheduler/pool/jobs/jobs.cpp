#include <troupe/client/jobs.hpp>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <iterator>
#include <mutex>
#include <random>
#include <set>
#include <thread>

#include "core/runs/cut_result.hpp"
#include "pool/jobs/renewed_session.hpp"
#include "pool/jobs/run_monitor.hpp"

namespace troupe::tasks {

struct detail::job_client_state {
  job_client_state(client::settings settings, std::string mount)
      : session(std::move(settings), std::move(mount)) {}

  /// Returns true only once for each job.
  bool should_warn_of_default(const std::string& job_name) {
    const std::lock_guard lock{mutex};
    return warned_jobs.insert(job_name).second;
  }

  renewed_session session;
  run_monitor monitor{session};
  std::mutex mutex;  ///< Guards `warned_jobs`.
  std::set<std::string> warned_jobs;
};

namespace {

using client::fault;
using detail::error_of;
using wait_clock = detail::run_monitor::clock;

/// Up to this size, reading a run's tasks is cheaper than `describe_job`, which reads the job's
/// runs.
constexpr std::uint32_t small_run_tasks = 8;

/// A server before 0.7.0 does not set `fanned_out`.
bool is_fanned_out(const describe_task_result& details) {
  return details.fanned_out || details.items > 0 || details.reason == "upstream_done";
}

void warn(const std::string& text) { std::clog << "troupe: warning: " + text + "\n"; }

call_error run_refusal(run_error code, std::string message) {
  return {fault::refused, std::string{name_of(code)}, std::move(message)};
}

std::string title_of(const run_handle& run) { return "run " + run.name() + " of job " + run.job(); }

call_error missing_run(const run_handle& run, const call_error& cause) {
  return error_of(fault::no_node,
                  title_of(run) +
                      " was deleted, has expired, was lost in a restore or was never started (" +
                      cause.message + ")" +
                      (run.key().starts_with("k-")
                           ? "; if " + run.key() + " is the run's name, pass its key without `k-`"
                           : ""));
}

/// Explains a dead task that has no error message.
std::string failure_reason(const task_facts& dead) {
  if (dead.attempts.empty()) return dead.reason;
  const auto& last = dead.attempts.back().reason;
  // Only the loss of its worker ends an attempt with this reason.
  if (last == "attempts_exhausted") {
    return "the worker " + dead.attempts.back().worker +
           " was lost during the last attempt, and max_losses allows no more; check whether the "
           "task crashes or blocks the worker's process";
  }
  return dead.reason + "; the last attempt " +
         (last.ends_with("_timeout") ? "timed out" : "ended") + " (" + last + ")";
}

std::string random_run_key() {
  constexpr std::string_view digits = "0123456789abcdef";
  std::random_device source;
  std::string key(32, '0');
  for (auto& digit : key)
    digit = digits[source() % digits.size()];
  return key;
}

wait_clock::time_point deadline_after(milliseconds timeout) {
  constexpr milliseconds century = std::chrono::hours{24 * 36'500};
  return wait_clock::now() + (timeout.count() < 0 ? century : std::min(timeout, century));
}

struct named_task {
  std::string name;
  describe_task_result details;
};

/// The reads of one call of a run's handle, which share its timeout.
class run_reader {
public:
  run_reader(detail::job_client_state& owner, const run_handle& run, milliseconds timeout)
      : client_(owner), run_(run), title_(title_of(run)), deadline_(deadline_after(timeout)) {}

  call_result<describe_run_result> await_end() {
    auto ended = client_.monitor.wait({.job = run_.job(), .run = run_.name()}, deadline_);
    if (!ended) return timed_out();
    if (ended->ok() || !ended->error().is(fault::no_node)) return *std::move(ended);
    return missing_run(run_, ended->error());
  }

  /// Waits for the run's end, and returns the task or the reason why it has no result.
  call_result<named_task> finished_task(const std::string& name) {
    auto found = select_task(name);
    // The run may just have been archived or deleted.
    if (!found && found.error().is(fault::no_node)) return select_task(name);
    return found;
  }

  [[nodiscard]] std::string result_of(const named_task& found) const {
    if (const auto reason = ::scheduler::cut_reason(found.details.result); !reason.empty()) {
      warn("the result of task " + found.name + " of " + title_ + " is cut: " +
           std::string{reason} + "; store large output elsewhere, and return its location");
    }
    return found.details.result;
  }

  /// An item can fail after its fan-out was marked as succeeded or skipped.
  call_result<std::string> item_result(const std::string& name) {
    auto item = read_task(name);
    if (!item) return item.error();
    if (item->state == "succeeded" || item->state == "skipped")
      return result_of({name, *std::move(item)});
    const auto ended = await_end();
    if (!ended) return ended.error();
    return explain_missing_result(*ended, name, item->state);
  }

private:
  call_result<describe_task_result> read_task(const std::string& name) {
    return read(describe_task{.job = run_.job(), .run = run_.name(), .task = name});
  }

  template <class Request>
  call_result<result_for<Request>> read(const Request& request) {
    for (;; std::this_thread::sleep_for(detail::outage_pause)) {
      auto reply = client_.session.call(request);
      if (reply || !client_.session.is_outage(reply.error())) return reply;
      if (wait_clock::now() >= deadline_) return timed_out();
    }
  }

  [[nodiscard]] call_error timed_out() const {
    return run_refusal(run_error::timed_out,
                       "the wait for " + title_ +
                           " has timed out, which does not stop the run; wait again, or cancel it");
  }

  call_result<named_task> select_task(const std::string& wanted) {
    const auto ended = await_end();
    if (!ended) return ended.error();
    const bool has_succeeded = ended->summary->state == state::succeeded;
    if (!has_succeeded && (wanted.empty() || ended->summary->archived))
      return explain_failure(*ended, wanted);
    if (ended->summary->archived) {
      return run_refusal(run_error::no_result,
                         title_ + " has succeeded, but has moved to the history, which keeps no "
                                  "results; read them sooner, or raise the option keep_runs");
    }
    const auto name = wanted.empty() ? final_task(*ended) : call_result<std::string>{wanted};
    if (!name) return name.error();
    auto details = read_task(*name);
    if (!details) return details.error();
    if (details->state == "succeeded") return named_task{*name, *std::move(details)};
    if (details->state == "skipped" && details->items > 0) {
      // One skipped item makes a fan-out skipped. If it never began, its rule has skipped all
      // items.
      const auto first = read_task(*name + "~0");
      if (!first) return first.error();
      if (first->reason != "upstream_rule") return named_task{*name, *std::move(details)};
    }
    return explain_missing_result(*ended, *name, details->state);
  }

  call_error explain_missing_result(const describe_run_result& ended, const std::string& name,
                                    const std::string& task_state) {
    if (ended.summary->state != state::succeeded) return explain_failure(ended, name);
    return run_refusal(run_error::no_result, "task " + name + " of " + title_ + " is " +
                                                 task_state + ", so it has no result");
  }

  /// Among the run's dead tasks, prefers `wanted`.
  call_error explain_failure(const describe_run_result& ended, const std::string& wanted) {
    if (ended.summary->state == state::cancelled)
      return run_refusal(run_error::run_cancelled, title_ + " was cancelled");
    const task_facts* dead = nullptr;
    for (const auto& each : ended.tasks)
      if (each.state == "dead" && each.reason != "upstream_rule" && (!dead || each.task == wanted))
        dead = &each;
    if (dead == nullptr) {  // The list of a large run is incomplete.
      return run_refusal(run_error::run_failed, title_ + " has failed; see `troupe tasks logs " +
                                                    run_.job() + " " + run_.name() + "`");
    }
    // The history has only the start of the message.
    auto message = dead->attempts.empty() ? std::string{} : dead->attempts.back().error;
    if (const auto details = read_task(dead->task)) message = details->error;
    return run_refusal(run_error::run_failed,
                       "task " + dead->task + " of " + title_ +
                           " has failed: " + (message.empty() ? failure_reason(*dead) : message));
  }

  call_result<std::string> final_task(const describe_run_result& ended) {
    if (ended.tasks.size() == 1 && ended.summary->tasks == 1) return ended.tasks.front().task;
    const auto graph = read_graph(ended);
    if (!graph) return graph.error();
    std::set<std::string> names;
    for (const auto& each : *graph)
      names.insert(each.name);
    for (const auto& each : *graph)
      for (const auto& upstream : each.depends_on)
        names.erase(upstream);
    if (names.empty()) return error_of(fault::no_node, title_ + " is being deleted");
    if (names.size() == 1) return *names.begin();
    return run_refusal(run_error::no_result, title_ + " has " + std::to_string(names.size()) +
                                                 " final tasks; name one, such as " +
                                                 *names.begin() + " or " +
                                                 *std::next(names.begin()));
  }

  /// Returns the names and dependencies of the run's tasks, without the items of fan-outs.
  call_result<std::vector<task>> read_graph(const describe_run_result& ended) {
    if (ended.summary->tasks > small_run_tasks) {
      const auto found = read(describe_job{.job = run_.job(), .revision = ended.summary->revision});
      if (!found) return found.error();
      return found->definition.value_or(job{}).tasks;
    }
    std::vector<task> graph;
    for (const auto& each : ended.tasks) {
      if (each.task.find('~') != std::string::npos) continue;
      const auto details = read_task(each.task);
      if (!details) return details.error();
      graph.push_back({.name = each.task, .depends_on = details->depends_on});
    }
    return graph;
  }

  detail::job_client_state& client_;
  const run_handle& run_;
  const std::string title_;
  const wait_clock::time_point deadline_;
};

}  // namespace

std::string_view name_of(run_error error) noexcept {
  switch (error) {
  case run_error::timed_out:
    return "timed_out";
  case run_error::run_failed:
    return "run_failed";
  case run_error::run_cancelled:
    return "run_cancelled";
  case run_error::no_result:
    return "no_result";
  }
  return "unknown";
}

call_result<state> run_handle::wait(milliseconds timeout) const {
  const auto ended = run_reader{*client_, *this, timeout}.await_end();
  if (!ended) return ended.error();
  return ended->summary->state;
}

call_result<std::string> run_handle::result(const result_options& options) const {
  run_reader reader{*client_, *this, options.timeout};
  const auto found = reader.finished_task(options.task);
  if (!found) return found.error();
  if (!is_fanned_out(found->details)) return reader.result_of(*found);
  return run_refusal(run_error::no_result,
                     "task " + found->name + " of " + title_of(*this) +
                         " is fanned out; call `results`, or name an item such as " + found->name +
                         "~0");
}

call_result<std::vector<std::string>> run_handle::results(const result_options& options) const {
  run_reader reader{*client_, *this, options.timeout};
  const auto found = reader.finished_task(options.task);
  if (!found) return found.error();
  if (!is_fanned_out(found->details)) return std::vector{reader.result_of(*found)};
  std::vector<std::string> all;
  for (std::uint32_t index = 0; index < found->details.items; ++index) {
    auto item = reader.item_result(found->name + "~" + std::to_string(index));
    if (!item) return item.error();
    all.push_back(*std::move(item));
  }
  return all;
}

bool run_handle::is_cut(std::string_view result) noexcept {
  return !::scheduler::cut_reason(result).empty();
}

std::optional<call_error> run_handle::cancel() const {
  auto& session = client_->session;
  const auto done = session.call(control{.action = action::cancel_run, .job = job_, .run = name()});
  if (done) return std::nullopt;
  if (!done.error().is(fault::no_node)) return done.error();
  // The run is missing, or in the history.
  const auto found = session.call(describe_run{.job = job_, .run = name()});
  if (found) return std::nullopt;
  return found.error().is(fault::no_node) ? missing_run(*this, found.error()) : found.error();
}

call_result<run_handle> job_handle::start(const start_options& options) const {
  if (const auto priority = options.priority.value_or(0); priority < 0 || priority > 9) {
    return error_of(fault::bad_arguments, "the priority " + std::to_string(priority) +
                                              " is invalid; pass 0 (lowest) to 9 (highest)");
  }
  auto started = run(options.key.empty() ? random_run_key() : options.key);
  const start_run request{.job = name_,
                          .key = started.key(),
                          .parameters = options.parameters,
                          .now = options.now,
                          .priority = options.priority,
                          .allow_empty =
                              options.parameters.empty() && options.allow_empty.value_or(false)};
  const auto accept = [&](const start_run_result& reply) {
    if (reply.used_default && !options.allow_empty && client_->should_warn_of_default(name_)) {
      warn("the parameters are empty, so " + title_of(started) +
           " has the job's default parameters; set allow_empty to true to pass an empty value, or "
           "to false to choose the default");
    }
    return started;
  };
  const auto first = client_->session.call(request);
  if (first) return accept(*first);
  if (request.allow_empty && first.error().is(fault::unimplemented)) {
    return error_of(fault::unimplemented,
                    title_of(started) +
                        " was not started, because allow_empty needs release 0.7.0 on all members "
                        "and feature level 7; upgrade them, or omit it (" +
                        first.error().message + ")");
  }
  if (options.priority && first.error().is(fault::unimplemented)) {
    return error_of(fault::unimplemented,
                    title_of(started) +
                        " was not started, because a priority needs release 0.6.0 on all members; "
                        "upgrade them, or omit it (" +
                        first.error().message + ")");
  }
  if (!detail::is_in_doubt(first.error()) || !client_->session.is_outage(first.error()))
    return first.error();
  // The key makes this safe, also in a new session.
  const auto second = client_->session.call(request);
  if (second) return accept(*second);
  return error_of(fault::connection_lost,
                  title_of(started) + " may have started; start it again with the key " +
                      started.key() + " (" + to_string(second.error()) + ")");
}

job_client::job_client(client::settings settings, std::string mount)
    : state_(std::make_shared<detail::job_client_state>(std::move(settings), std::move(mount))) {}

void job_client::close() { state_->monitor.close(); }

}  // namespace troupe::tasks
