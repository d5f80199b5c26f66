#include <troupe/client/jobs.hpp>

#include <thread>

#include "core/runs/start_id.hpp"
#include "pool/jobs/client_state.hpp"

namespace troupe::tasks {
namespace {

using client::fault;
using detail::error_of, detail::title_of, detail::wait_clock;

constexpr const char* level_7_advice =
    " needs release 0.7.0 on all members and feature level 7; upgrade them";

/// Names the option that an older server refuses, and what it needs. Empty if there is none.
std::string missing_support(const start_run& request) {
  const std::string option = request.allow_empty          ? "allow_empty"
                             : !request.tenant.empty()    ? "a tenant"
                             : request.delay.count() != 0 ? "a delay"
                             : request.start_at           ? "a start time"
                                                          : "";
  if (!option.empty()) return option + level_7_advice;
  return request.priority ? "a priority needs release 0.6.0 on all members; upgrade them" : "";
}

std::optional<call_error> invalid_option(const start_options& options) {
  if (const auto priority = options.priority.value_or(0); priority < 0 || priority > 9) {
    return error_of(fault::bad_arguments, "the priority " + std::to_string(priority) +
                                              " is invalid; pass 0 (lowest) to 9 (highest)");
  }
  if (options.delay.count() < 0)
    return error_of(fault::bad_arguments, "the delay is negative; pass zero to start at once");
  if (options.delay.count() > 0 && options.start_at)
    return error_of(fault::bad_arguments, "a run has one start time; pass `delay` or `start_at`");
  return std::nullopt;
}

/// Repeats a request whose outcome is unknown: until the deadline, or else once. The key makes that
/// safe, also in a new session, and the request ids tell the server that it is the same start.
call_result<start_run_result> send_start(detail::job_client_state& state, const start_run& request,
                                         const run_handle& run, detail::call_deadline deadline) {
  auto& session = state.session;
  auto attempt = [&, start = state.next_start++, count = std::uint64_t{0}]() mutable {
    return session.call(request, deadline, scheduler::portable_request_id(start, count++));
  };
  if (auto unsent = session.connect(deadline)) {
    unsent->message = title_of(run) + " was not started: " + unsent->message;
    return *std::move(unsent);
  }
  auto reply = attempt();
  if (reply || !detail::is_in_doubt(reply.error()) || !session.is_outage(reply.error()))
    return reply;
  if (!deadline) reply = attempt();
  while (deadline && !reply && session.is_outage(reply.error()) &&
         wait_clock::now() + detail::outage_pause < *deadline) {
    std::this_thread::sleep_for(detail::outage_pause);
    reply = attempt();
  }
  if (reply) return reply;
  return error_of(fault::connection_lost, title_of(run) +
                                              " may have started; start it again with the key " +
                                              run.key() + " (" + to_string(reply.error()) + ")");
}

}  // namespace

bool is_job_full(const call_error& error) noexcept {
  const auto name = error.message.find("job \"");
  return error.is(fault::quota_exceeded) && name != std::string::npos &&
         error.message.find("\" has ", name) != std::string::npos;
}

call_result<job_handle> job_handle::define(const define_options& options) const {
  task only{.name = "main"};
  only.timeout = options.timeout;
  only.max_attempts = options.max_attempts;
  tasks::job definition{.name = name_, .tasks = {only}};
  definition.max_active = options.max_active;
  definition.backlog = options.backlog;
  const auto defined = client_->session.call(define_job{.job = definition, .by_program = true});
  if (defined) return *this;
  if (!defined.error().is(fault::unimplemented)) return defined.error();
  return error_of(fault::unimplemented, "job " + name_ + " was not defined, because `define`" +
                                            level_7_advice + ", or use `troupe tasks apply` (" +
                                            defined.error().message + ")");
}

call_result<run_handle> job_handle::start(const start_options& options) const {
  if (auto invalid = invalid_option(options)) return *std::move(invalid);
  auto started = run(options.key.empty() ? detail::random_name() : options.key);
  const start_run request{.job = name_,
                          .key = started.key(),
                          .parameters = options.parameters,
                          .now = options.now,
                          .priority = options.priority,
                          .allow_empty =
                              options.parameters.empty() && options.allow_empty.value_or(false),
                          .tenant = options.tenant,
                          .delay = options.delay,
                          .start_at = options.start_at};
  const auto deadline = detail::deadline_after(options.timeout.value_or(wait_forever));
  const auto reply = send_start(*client_, request, started, deadline);
  if (!reply) {
    const auto missing = missing_support(request);
    if (missing.empty() || !reply.error().is(fault::unimplemented)) return reply.error();
    return error_of(fault::unimplemented, title_of(started) + " was not started, because " +
                                              missing + ", or omit it (" + reply.error().message +
                                              ")");
  }
  if (reply->used_default && !options.allow_empty && client_->should_warn_of_default(name_)) {
    detail::warn("the parameters are empty, so " + title_of(started) +
                 " has the job's default parameters; set allow_empty to true to pass an empty "
                 "value, or to false to choose the default");
  }
  started.is_new_ = options.key.empty() || reply->started;
  return started;
}

job_client::job_client(client::settings settings, std::string mount)
    : state_(std::make_shared<detail::job_client_state>(std::move(settings), std::move(mount))) {}

void job_client::close() { state_->monitor.close(); }

}  // namespace troupe::tasks
