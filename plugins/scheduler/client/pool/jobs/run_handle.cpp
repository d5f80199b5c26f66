#include <algorithm>
#include <iterator>
#include <set>
#include <thread>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/jobs.hpp>

#include "client/pool/jobs/client_state.hpp"
#include "core/runs/cut_result.hpp"

namespace troupe::tasks {
namespace {

using client::fault;
using detail::error_of, detail::run_end, detail::title_of, detail::wait_clock;

/// Up to this size, reading a run's tasks is cheaper than `describe_job`, which reads the job's
/// runs.
constexpr std::uint32_t small_run_tasks = 8;

/// A read may take this long even at the deadline, so that a timeout of zero finds an ended run.
constexpr milliseconds min_read_time{1'000};
/// The pause of a wait for a run that is active, but that the server cannot await.
constexpr milliseconds quarantine_pause{1'000};

call_error run_refusal(run_error code, std::string message) {
  return {fault::refused, std::string{name_of(code)}, std::move(message)};
}

call_error missing_run(const run_handle& run, const call_error& cause) {
  return error_of(
      fault::no_node,
      formatted("{} was deleted, has expired, was lost in a restore or was never started ({}){}",
                title_of(run), cause.message,
                run.key().starts_with("k-")
                    ? formatted("; if {} is the run's name, pass its key without `k-`", run.key())
                    : ""));
}

/// Explains a dead task that has no error message.
std::string failure_reason(const task_facts& dead) {
  if (dead.attempts.empty()) return dead.reason;
  const auto& last = dead.attempts.back().reason;
  // Only the loss of its worker ends an attempt with this reason.
  if (last == "attempts_exhausted") {
    return formatted("the worker {} was lost during the last attempt, and max_losses allows no "
                     "more; check whether the task crashes or blocks the worker's process",
                     dead.attempts.back().worker);
  }
  return formatted("{}; the last attempt {} ({})", dead.reason,
                   last.ends_with("_timeout") ? "timed out" : "ended", last);
}

struct named_task {
  /// `details` is a `describe_task_result` or a `task_details`.
  named_task(std::string task_name, auto details)
      : name(std::move(task_name)), result(std::move(details.result)), items(details.items),
        is_fanned_out(details.fanned_out), is_masked(details.result_masked) {}

  std::string name, result;
  std::uint32_t items;
  bool is_fanned_out, is_masked;
};

/// Gives a run without a summary the error of a missing one. Its text says why it was dropped.
call_result<describe_run_result> existing_run(const run_handle& run,
                                              call_result<describe_run_result> found) {
  if (found && !found->summary) found = error_of(fault::no_node, found->text);
  if (!found && found.error().is(fault::no_node)) return missing_run(run, found.error());
  return found;
}

/// The reads of one call of a run's handle, which share its timeout.
class run_reader {
public:
  run_reader(detail::job_client_state& owner, const run_handle& run, milliseconds timeout,
             const task_context& caller)
      : client_(owner), run_(run), title_(title_of(run)),
        deadline_(detail::deadline_after(timeout)), caller_(caller) {}

  /// The value has a summary.
  call_result<run_end> await_end() {
    for (;;) {
      auto end = await_announcement();
      if (!end && caller_.stop.stop_requested()) return interrupted();
      if (end && !end->ok()) return existing_run(run_, end->error()).error();
      if (end && (*end)->announced.summary) return *std::move(end);
      const auto found = describe();
      if (!found) return found.error();
      if (found->summary->state != state::active)
        return run_end{{.summary = found->summary}, *found};
      if (is_late()) {
        const auto& reason = found->waiting;
        return timed_out(reason.empty() ? "the run is active" : "the run is waiting: " + reason);
      }
      pause(quarantine_pause);
    }
  }

  /// Waits for the run's end, and returns the task or the reason why it has no result.
  call_result<named_task> finished_task(const std::string& name) {
    auto found = select_task(name);
    // The run may just have been archived or deleted.
    if (!found && found.error().is(fault::no_node)) return select_task(name);
    return found;
  }

  /// Below feature level 9, the server returns an incomplete result instead of this error.
  [[nodiscard]] call_result<std::string> result_of(const named_task& found) const {
    const std::string cut{::scheduler::cut_reason(found.result)};
    if (cut.empty() && !found.is_masked) return found.result;
    return error_of(
        fault::incomplete_result,
        formatted("the result of task {} of {} is {}", found.name, title_,
                  cut.empty() ? "masked, because it contains a secret; leave the secret out"
                              : formatted("cut: {}; store large output elsewhere, and return its "
                                          "location",
                                          cut)));
  }

  /// An item can fail after its fan-out was marked as succeeded or skipped.
  call_result<std::string> item_result(const std::string& name) {
    auto item = read_task(name);
    if (!item) return item.error();
    if (item->state == "succeeded" || item->state == "skipped")
      return result_of({name, *std::move(item)});
    const auto ended = describe_end(await_end());
    if (!ended) return ended.error();
    return explain_missing_result(*ended, name, item->state);
  }

private:
  [[nodiscard]] bool is_late() const { return deadline_ && wait_clock::now() >= *deadline_; }

  void pause(milliseconds time) const {
    std::this_thread::sleep_until(
        std::min(wait_clock::now() + time, deadline_.value_or(wait_clock::time_point::max())));
  }

  std::optional<call_result<run_end>> await_announcement() {
    if (is_late()) return std::nullopt;
    return client_.monitor.wait({run_.job(), run_.name(), caller_.assignment},
                                deadline_.value_or(*detail::deadline_after(milliseconds::max())),
                                caller_.stop);
  }

  call_result<describe_run_result> describe() {
    return existing_run(run_, read(describe_run{.job = run_.job(), .run = run_.name()}));
  }

  /// Returns the ended run with its tasks. A repair may have made it active again.
  call_result<describe_run_result> describe_end(call_result<run_end> end) {
    for (;; end = await_end()) {
      if (!end) return end.error();
      if (end->described) return *std::move(end->described);
      auto found = describe();
      if (!found || found->summary->state != state::active) return found;
    }
  }

  call_result<describe_task_result> read_task(const std::string& name) {
    return read(describe_task{.job = run_.job(), .run = run_.name(), .task = name});
  }

  template <class Request>
  call_result<result_for<Request>> read(const Request& request) {
    for (;; pause(detail::outage_pause)) {
      auto limit = deadline_;
      if (limit) limit = std::max(*limit, wait_clock::now() + min_read_time);
      auto reply = client_.session.call(request, limit);
      if (reply || !client_.session.is_outage(reply.error())) return reply;
      if (caller_.stop.stop_requested()) return interrupted();
      if (is_late())
        return timed_out(formatted("no member has answered ({})", reply.error().message));
    }
  }

  [[nodiscard]] call_error timed_out(const std::string& reason) const {
    return run_refusal(run_error::timed_out,
                       formatted("the wait for {} has timed out, which does not stop the run; {}; "
                                 "wait again, or cancel the run",
                                 title_, reason));
  }

  [[nodiscard]] call_error interrupted() const {
    return run_refusal(run_error::task_cancelled,
                       formatted("the task that waits for {} was stopped, which does not stop the "
                                 "run; return from the handler",
                                 title_));
  }

  call_result<named_task> select_task(const std::string& wanted) {
    auto end = await_end();
    if (!end) return end.error();
    auto& last = end->announced;
    if (last.details && last.details->state == "succeeded" &&
        (wanted.empty() || wanted == last.task))
      return named_task{last.task, *std::move(last.details)};
    const auto ended = describe_end(std::move(end));
    if (!ended) return ended.error();
    const bool has_succeeded = ended->summary->state == state::succeeded;
    if (!has_succeeded && (wanted.empty() || ended->summary->archived))
      return explain_failure(*ended, wanted);
    if (ended->summary->evicted) {
      return run_refusal(run_error::no_result,
                         title_ + " has succeeded, but has moved to the history early, because the "
                                  "scheduler was short of room; read results sooner, or raise the "
                                  "job's quota, max_mount_bytes or tree.max_bytes");
    }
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
    return run_refusal(run_error::no_result, formatted("task {} of {} is {}, so it has no result",
                                                       name, title_, task_state));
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
      return run_refusal(run_error::run_failed,
                         formatted("{} has failed; see `troupe tasks logs {} {}`", title_,
                                   run_.job(), run_.name()));
    }
    // The history has only the start of the message.
    auto message = dead->attempts.empty() ? std::string{} : dead->attempts.back().error;
    if (const auto details = read_task(dead->task)) message = details->error;
    return run_refusal(run_error::run_failed,
                       formatted("task {} of {} has failed: {}", dead->task, title_,
                                 message.empty() ? failure_reason(*dead) : message));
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
    return run_refusal(run_error::no_result,
                       formatted("{} has {} final tasks; name one, such as {} or {}", title_,
                                 names.size(), *names.begin(), *std::next(names.begin())));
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
      describe_task request{.job = run_.job(), .run = run_.name(), .task = each.task};
      auto details = read(request);
      if (!details && details.error().is(fault::incomplete_result)) {
        request.without_result = true;
        details = read(request);
      }
      if (!details) return details.error();
      graph.push_back({.name = each.task, .depends_on = details->depends_on});
    }
    return graph;
  }

  detail::job_client_state& client_;
  const run_handle& run_;
  const std::string title_;
  const detail::call_deadline deadline_;
  const task_context caller_;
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
  case run_error::task_cancelled:
    return "task_cancelled";
  }
  return "unknown";
}

std::string run_handle::name() const {
  constexpr std::size_t max_name = 64, hash_digits = 32;
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-';
  };
  if (key_.size() <= max_name && std::ranges::all_of(key_, is_plain)) return "k-" + key_;
  return "h-" + token_hash(key_).substr(0, hash_digits);  // The SHA-256 of any text.
}

call_result<run_status> run_handle::status() const {
  auto found = existing_run(*this, client_->session.call(describe_run{.job = job_, .run = name()}));
  if (!found) return found.error();
  return run_status{found->summary->state, std::move(found->waiting), std::move(found->progress)};
}

call_result<state> run_handle::wait(milliseconds timeout) const { return wait(timeout, {}); }

call_result<state> run_handle::wait(milliseconds timeout, const task_context& caller) const {
  const auto end = run_reader{*client_, *this, timeout, caller}.await_end();
  if (!end) return end.error();
  return end->announced.summary->state;
}

call_result<std::string> run_handle::result(const result_options& options) const {
  run_reader reader{*client_, *this, options.timeout, options.caller};
  const auto found = reader.finished_task(options.task);
  if (!found) return found.error();
  if (!found->is_fanned_out) return reader.result_of(*found);
  return run_refusal(
      run_error::no_result,
      formatted("task {} of {} is fanned out; call `results`, or name an item such as {}~0",
                found->name, title_of(*this), found->name));
}

call_result<std::vector<std::string>> run_handle::results(const result_options& options) const {
  run_reader reader{*client_, *this, options.timeout, options.caller};
  const auto found = reader.finished_task(options.task);
  if (!found) return found.error();
  if (!found->is_fanned_out) {
    auto only = reader.result_of(*found);
    if (!only) return only.error();
    return std::vector<std::string>{*std::move(only)};
  }
  std::vector<std::string> all;
  for (std::uint32_t index = 0; index < found->items; ++index) {
    auto item = reader.item_result(found->name + "~" + std::to_string(index));
    if (!item) return item.error();
    all.push_back(*std::move(item));
  }
  return all;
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

std::optional<call_error> run_handle::remove() const {
  const auto done =
      client_->session.call(control{.action = action::delete_run, .job = job_, .run = name()});
  if (done) return std::nullopt;
  return done.error().is(fault::no_node) ? missing_run(*this, done.error()) : done.error();
}

}  // namespace troupe::tasks
