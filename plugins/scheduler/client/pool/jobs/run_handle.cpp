#include <algorithm>
#include <deque>
#include <numeric>
#include <stop_token>
#include <thread>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/jobs.hpp>

#include "client/pool/jobs/client_state.hpp"

namespace troupe::tasks {
namespace {

using client::fault;
using detail::error_of, detail::run_end, detail::title_of, detail::wait_clock;

/// A read may take this long even at the deadline, so that a timeout of zero finds an ended run.
constexpr milliseconds min_read_time{1'000};
/// The pause of a wait for a run that is active, but that the server cannot await.
constexpr milliseconds quarantine_pause{1'000};
/// The server's page of `read_results`.
constexpr std::size_t max_page_runs = 250;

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

call_error error_of_outcome(outcome found) {
  switch (found.code) {
  case outcome_code::run_failed:
    return run_refusal(run_error::run_failed, std::move(found.message));
  case outcome_code::run_cancelled:
    return run_refusal(run_error::run_cancelled, std::move(found.message));
  case outcome_code::incomplete_result:
    return error_of(fault::incomplete_result, std::move(found.message));
  default:
    return run_refusal(run_error::no_result, std::move(found.message));
  }
}

/// Gives a run without a summary the error of a missing one. Its text says why it was dropped.
call_result<describe_run_result> existing_run(const run_handle& run,
                                              call_result<describe_run_result> found) {
  if (found && !found->summary) found = error_of(fault::no_node, found->text);
  if (!found && found.error().is(fault::no_node)) return missing_run(run, found.error());
  return found;
}

struct stop_forwarder {
  std::stop_source target;
  void operator()() { target.request_stop(); }
};

/// The reads of one call of a run's handle, which share its deadline.
class run_reader {
public:
  run_reader(detail::job_client_state& owner, const run_handle& run, detail::call_deadline deadline,
             const task_context& caller, const std::stop_token& stop)
      : client_(owner), run_(run), title_(title_of(run)), deadline_(deadline), caller_(caller),
        on_task_stop_(caller.stop, stop_forwarder{stopping_}),
        on_call_stop_(stop, stop_forwarder{stopping_}) {}

  /// The value has a summary.
  call_result<run_end> await_end() {
    for (;;) {
      auto end = await_announcement();
      if (!end && stopping_.stop_requested()) return interrupted();
      if (end && !end->ok()) return existing_run(run_, end->error()).error();
      if (end && (*end)->announced.summary) return *std::move(end);
      const auto found = describe();
      if (!found) return found.error();
      if (found->summary->state != state::active) return run_end{{.summary = found->summary}};
      if (is_late()) {
        const auto& reason = found->waiting;
        return timed_out(reason.empty() ? "the run is active" : "the run is waiting: " + reason);
      }
      pause(quarantine_pause);
    }
  }

  call_result<state> await_state() {
    const auto end = await_end();
    if (!end) return end.error();
    return end->announced.summary->state;
  }

  /// Waits for the run's end, and returns the result of `task_name`, or with `wants_items` those of
  /// its items. After a repair, it waits for the new end.
  call_result<std::vector<std::string>> await_results(const std::string& task_name,
                                                      bool wants_items) {
    for (;;) {
      auto end = await_end();
      if (!end) return end.error();
      auto& known = end->announced.outcome;
      call_result<std::vector<outcome>> found = std::vector<outcome>{};
      if (known && task_name.empty() && !wants_items)
        found->push_back(*std::move(known));
      else
        found = read_outcomes(task_name, wants_items);
      if (!found) return found.error();
      std::vector<std::string> all;
      for (auto& each : *found) {
        if (each.code == outcome_code::active) break;
        if (each.code != outcome_code::ok) return error_of_outcome(std::move(each));
        all.push_back(std::move(each.result));
      }
      if (all.size() == found->size()) return all;
    }
  }

  template <class Request>
  call_result<result_for<Request>> read(const Request& request) {
    for (;; pause(detail::outage_pause)) {
      auto limit = deadline_;
      if (limit) limit = std::max(*limit, wait_clock::now() + min_read_time);
      auto reply = client_.session.call(request, {stopping_.get_token(), limit});
      if (!reply && stopping_.stop_requested()) return interrupted();
      if (reply || !client_.session.is_outage(reply.error())) return reply;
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
                                stopping_.get_token());
  }

  call_result<describe_run_result> describe() {
    return existing_run(run_, read(describe_run{.job = run_.job(), .run = run_.name()}));
  }

  /// Reads no further page after an outcome that is no result.
  call_result<std::vector<outcome>> read_outcomes(const std::string& task_name, bool wants_items) {
    read_results request{
        .job = run_.job(), .runs = {run_.name()}, .task = task_name, .items = wants_items};
    std::vector<outcome> all;
    for (;;) {
      auto page = read(request);
      // `describe_run` tells a missing run from a missing task.
      if (!page && page.error().is(fault::no_node)) {
        if (const auto described = describe(); !described) return described.error();
      }
      if (!page) return page.error();
      bool has_only_results = true;
      for (auto& each : page->outcomes) {
        has_only_results = has_only_results && each.code == outcome_code::ok;
        all.push_back(std::move(each));
      }
      if (!has_only_results || all.size() >= page->total) return all;
      request.offset = static_cast<std::uint32_t>(all.size());
    }
  }

  [[nodiscard]] call_error interrupted() const {
    if (!caller_.stop.stop_requested()) {
      return error_of(fault::cancelled,
                      formatted("the wait for {} was stopped, which does not stop the run; wait "
                                "again, or cancel the run",
                                title_));
    }
    return run_refusal(run_error::task_cancelled,
                       formatted("the task that waits for {} was stopped, which does not stop the "
                                 "run; return from the handler",
                                 title_));
  }

  detail::job_client_state& client_;
  const run_handle& run_;
  const std::string title_;
  const detail::call_deadline deadline_;
  const task_context caller_;
  std::stop_source stopping_;  ///< Follows the stops of the task and of the call.
  std::stop_callback<stop_forwarder> on_task_stop_, on_call_stop_;
};

/// One call of `run_list::results`. Each step reads a page for the first runs without a result.
class list_reader {
public:
  list_reader(detail::job_client_state& owner, const run_list& runs, const result_options& options,
              const std::stop_token& stop)
      : client_(owner), runs_(runs), options_(options), stop_(stop),
        deadline_(detail::deadline_after(options.timeout)),
        results_(runs.size(), call_result<std::string>{std::string{}}), pending_(runs.size()) {
    std::iota(pending_.begin(), pending_.end(), std::size_t{0});
  }

  std::vector<call_result<std::string>> read_all() && {
    while (!pending_.empty())
      step();
    return std::move(results_);
  }

private:
  [[nodiscard]] run_reader reader_of(std::size_t index) const {
    return {client_, runs_[index], deadline_, options_.caller, stop_};
  }

  [[nodiscard]] read_results next_request() const {
    read_results request{.job = runs_[pending_.front()].job(), .task = options_.task};
    for (const auto index : pending_) {
      if (request.runs.size() == max_page_runs || runs_[index].job() != request.job) break;
      request.runs.push_back(runs_[index].name());
    }
    return request;
  }

  void step() {
    const auto request = next_request();
    auto page = reader_of(pending_.front()).read(request);
    if (!page) return fail(page.error(), request.runs.size());
    TROUPE_CHECK(!page->outcomes.empty() && page->outcomes.size() <= request.runs.size(),
                 "a page has the outcomes of the request's first runs");
    std::vector<std::size_t> active;
    for (auto& each : page->outcomes) {
      const auto index = pending_.front();
      pending_.pop_front();
      if (each.code == outcome_code::ok)
        results_[index] = std::move(each.result);
      else if (each.code != outcome_code::active)
        results_[index] = error_of_outcome(std::move(each));
      else if (is_late_)
        results_[index] = reader_of(index).timed_out("the run is active");
      else
        active.push_back(index);
    }
    if (active.empty()) return;
    // After the end of the page's last run, the earlier ones have mostly ended too.
    if (const auto end = reader_of(active.back()).await_end(); !end) {
      is_late_ = end.error().is(run_error::timed_out);
      results_[active.back()] = end.error();
      active.pop_back();
    }
    pending_.insert(pending_.begin(), active.begin(), active.end());
  }

  /// A missing run or task concerns only the first run of a request, and a lack of time all runs.
  void fail(const call_error& error, std::size_t requested) {
    auto count = error.is(fault::no_node) ? std::size_t{1} : requested;
    if (error.is(run_error::timed_out)) count = pending_.size();
    for (; count > 0; --count) {
      results_[pending_.front()] = error;
      pending_.pop_front();
    }
  }

  detail::job_client_state& client_;
  const run_list& runs_;
  const result_options& options_;
  const std::stop_token& stop_;
  const detail::call_deadline deadline_;
  std::vector<call_result<std::string>> results_;
  std::deque<std::size_t> pending_;  ///< The positions in `results_` that are not final, in order.
  bool is_late_ = false;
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

call_result<run_status> run_handle::status(const std::stop_token& stop) const {
  auto found = existing_run(
      *this, client_->session.call(describe_run{.job = job_, .run = name()}, {.stop = stop}));
  if (!found) return found.error();
  return run_status{found->summary->state, std::move(found->waiting), std::move(found->progress)};
}

call_result<state> run_handle::wait(milliseconds timeout, const std::stop_token& stop) const {
  return run_reader{*client_, *this, detail::deadline_after(timeout), {}, stop}.await_state();
}

call_result<state> run_handle::wait(milliseconds timeout, const task_context& caller) const {
  return run_reader{*client_, *this, detail::deadline_after(timeout), caller, {}}.await_state();
}

call_result<std::string> run_handle::result(const result_options& options,
                                            const std::stop_token& stop) const {
  run_reader reader{*client_, *this, detail::deadline_after(options.timeout), options.caller, stop};
  auto found = reader.await_results(options.task, false);
  if (!found) return found.error();
  return std::move(found->at(0));
}

call_result<std::vector<std::string>> run_handle::results(const result_options& options,
                                                          const std::stop_token& stop) const {
  run_reader reader{*client_, *this, detail::deadline_after(options.timeout), options.caller, stop};
  return reader.await_results(options.task, true);
}

call_result<void> run_handle::request_cancel(const std::stop_token& stop) const {
  auto& session = client_->session;
  const auto done = session.call(control{.action = action::cancel_run, .job = job_, .run = name()},
                                 {.stop = stop});
  if (done) return {};
  if (!done.error().is(fault::no_node)) return done.error();
  // The run is missing, or in the history.
  const auto found = session.call(describe_run{.job = job_, .run = name()}, {.stop = stop});
  if (found) return {};
  return found.error().is(fault::no_node) ? missing_run(*this, found.error()) : found.error();
}

call_result<void> run_handle::erase(const std::stop_token& stop) const {
  const auto done = client_->session.call(
      control{.action = action::delete_run, .job = job_, .run = name()}, {.stop = stop});
  if (done) return {};
  return done.error().is(fault::no_node) ? missing_run(*this, done.error()) : done.error();
}

std::vector<call_result<std::string>> run_list::results(const result_options& options,
                                                        const std::stop_token& stop) const {
  if (empty()) return {};
  const auto& shared = front().client_;
  if (std::ranges::all_of(*this, [&](const run_handle& run) { return run.client_ == shared; }))
    return list_reader{*shared, *this, options, stop}.read_all();
  const auto mixed = error_of(
      fault::bad_arguments, "the runs come from several clients or mounts; use one list for each");
  return std::vector<call_result<std::string>>(size(), call_result<std::string>{mixed});
}

}  // namespace troupe::tasks
