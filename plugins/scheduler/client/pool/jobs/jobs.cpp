#include <troupe/client/jobs.hpp>

#include <algorithm>

#include <unistd.h>

#include <troupe/base/text.hpp>

#include "client/pool/jobs/start_calls.hpp"

namespace troupe::tasks {
namespace {

using client::fault;
using detail::error_of, detail::title_of;

call_error explained(const detail::start_outcome<start_run>& outcome, const run_handle& run) {
  auto error = outcome.reply.error();
  if (!outcome.is_sent)
    error.message = formatted("{} was not started: {}", title_of(run), error.message);
  if (outcome.is_in_doubt) {
    error.message = formatted("{} may have started; start it again with the key {} ({})",
                              title_of(run), run.key(), error.message);
  }
  return error;
}

std::optional<std::string> invalid_run_priority(std::int32_t priority) {
  if (priority >= 0 && priority <= 9) return std::nullopt;
  return formatted("the priority {} is invalid; pass 0 (lowest) to 9 (highest)", priority);
}

std::shared_ptr<detail::job_client_state> shared_state_of(const blocking_client& origin,
                                                          const std::string& mount) {
  // A forked child lacks the state's threads, so it must not wait for their end.
  const auto destroy = [process = ::getpid()](detail::job_client_state* shared) {
    if (::getpid() == process) std::default_delete<detail::job_client_state>{}(shared);
  };
  const auto make = [&]() -> std::shared_ptr<void> {
    auto made = std::make_unique<detail::job_client_state>(origin.servers(), mount);
    return std::shared_ptr<detail::job_client_state>{made.release(), destroy};
  };
  return std::static_pointer_cast<detail::job_client_state>(
      origin.attachment("jobs at " + mount, make));
}

}  // namespace

std::optional<std::string> detail::invalid_option(const start_options& options) {
  if (auto reason = invalid_run_priority(options.priority.value_or(0))) return reason;
  if (options.delay.count() > 0 && options.start_at)
    return "a run has one start time; pass `delay` or `start_at`";
  return std::nullopt;
}

detail::single_start detail::start_one(job_client_state& state, const run_handle& run,
                                       const start_options& options, const std::stop_token& stop) {
  auto request = request_of<start_run>(options, run.key());
  request.job = run.job();
  request.now = options.now;
  const auto deadline = deadline_after(options.timeout.value_or(wait_forever));
  const auto outcome = send_start(state, request, {stop, deadline});
  const auto& reply = outcome.reply;
  if (!reply) return {explained(outcome, run), outcome.is_in_doubt};
  return {options.key.empty() || reply->started};
}

bool is_job_full(const call_error& error) noexcept { return error.recipe_code == "job_full"; }

job_handle::job_handle(const blocking_client& origin, std::string name, const std::string& mount)
    : client_(shared_state_of(origin, mount)), name_(std::move(name)) {}

call_result<job_handle> job_handle::define(const define_options& options,
                                           const std::stop_token& stop) const {
  task only{.name = "main"};
  only.timeout = options.timeout;
  only.max_attempts = options.max_attempts;
  only.backoff = options.backoff;
  if (options.max_backoff) only.max_backoff = *options.max_backoff;
  only.pool = options.pool;
  if (options.backoff != define_options{}.backoff &&
      options.backoff > options.max_backoff.value_or(options.backoff)) {
    return error_of(fault::bad_arguments,
                    formatted("job {} has a backoff of {} ms, which exceeds its max_backoff; raise "
                              "max_backoff, or leave it out",
                              name_, options.backoff.count()));
  }
  tasks::job definition{.name = name_, .tasks = {only}};
  definition.max_active = options.max_active;
  definition.backlog = options.backlog;
  definition.unique_keys = options.unique_keys;
  definition.on_failure = options.on_failure;
  definition.tenant_limit = options.tenant_limit;
  const auto defined =
      client_->session.call(define_job{.job = definition, .by_program = true}, {.stop = stop});
  if (!defined) return defined.error();
  return *this;
}

call_result<run_handle> job_handle::start(const start_options& options,
                                          const std::stop_token& stop) const {
  if (auto reason = detail::invalid_option(options))
    return error_of(fault::bad_arguments, *std::move(reason));
  auto started = run(options.key.empty() ? detail::random_name() : options.key);
  const auto outcome = detail::start_one(*client_, started, options, stop);
  if (!outcome.is_new) return outcome.is_new.error();
  started.is_new_ = *outcome.is_new;
  return started;
}

call_result<void> run_handle::change_priority(std::int32_t priority,
                                              const std::stop_token& stop) const {
  if (auto reason = invalid_run_priority(priority))
    return error_of(fault::bad_arguments, *std::move(reason));
  const auto done = client_->session.call(
      control{.action = action::set_priority, .job = job_, .run = name(), .priority = priority},
      {.stop = stop});
  if (done) return {};
  return done.error();
}

}  // namespace troupe::tasks
