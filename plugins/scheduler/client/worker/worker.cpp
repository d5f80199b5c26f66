#include "client/worker/worker.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/client/recipe.hpp>

#include "core/assignment/job_filter.hpp"

namespace scheduler::worker {
namespace {

namespace client = troupe::client;

constexpr auto close_timeout = 2 * kj::SECONDS;

bool is_permanent(client::fault what) {
  return what == client::fault::no_auth || what == client::fault::bad_arguments ||
         what == client::fault::no_node || what == client::fault::unimplemented ||
         what == client::fault::quota_exceeded;
}

/// Returns a promise that `fulfiller` resolves.
kj::Promise<void> new_signal(kj::Own<kj::PromiseFulfiller<void>>& fulfiller) {
  auto pair = kj::newPromiseAndFulfiller<void>();
  fulfiller = kj::mv(pair.fulfiller);
  return kj::mv(pair.promise);
}

/// Explains a stop that is not due to the worker's own timer, its credentials or `max_outage`.
std::string withdrawal_reason(bool is_offline, bool is_draining) {
  const std::string reason =
      is_offline ? "the worker has been without a session for longer than the job's worker_grace, "
                   "so another worker may get the task; check the connection to the servers"
                 : "the scheduler has cancelled, timed out or reassigned the task; `troupe tasks "
                   "explain` shows which";
  return is_draining ? "a second signal has arrived, or " + reason : reason;
}

}  // namespace

worker::worker(worker_settings settings, client::environment around, launcher& commands,
               worker_log& log)
    : settings_(std::move(settings)), around_(around), commands_(commands), log_(log),
      core_(settings_.record, {.kill_after = settings_.kill_after}) {}

kj::Promise<std::size_t> worker::run() {
  auto drained = new_signal(drained_);
  return drained.exclusiveJoin(stay_registered())
      .then([this]() -> kj::Promise<void> {
        if (session_->state() != client::session_state::connected) return kj::READY_NOW;
        return session_->close().ignoreResult().exclusiveJoin(
            around_.timer.afterDelay(close_timeout));
      })
      .then([this] { return table_.unreported(); });
}

void worker::drain() {
  table_.drain();
  advance();
}

void worker::abort() {
  table_.abort();
  advance();
}

instant worker::now() const {
  // The leader counts a task's timeout while this machine is suspended, too.
  const auto suspended = suspended_.total().count() * kj::NANOSECONDS;
  return (around_.timer.now() + suspended - kj::origin<kj::TimePoint>()) / kj::MILLISECONDS;
}

troupe::monotonic_time worker::monotonic_now() const { return {troupe::milliseconds{now()}}; }

void worker::taskFailed(kj::Exception&& error) { drained_->reject(kj::mv(error)); }

// ---------------------------------------------------------------------------------- the session

kj::Promise<void> worker::stay_registered() {
  if (session_ && session_->is_rejected()) {
    // No outcome can be reported any more, and the scheduler gives the tasks to other workers.
    rejection_ = session_->last_failure();
    core_.session_lost(now());
    abort();
    return kj::NEVER_DONE;
  }
  if (!session_ || session_->state() == client::session_state::lost) {
    if (session_) {
      core_.session_lost(now());
      advance();
      report(outage_.session_failed("the session is lost: " + session_->last_failure(),
                                    monotonic_now()));
    }
    calls_.reset();
    ++around_.seed;
    session_ = std::make_shared<client::session>(around_, settings_.connection);
    calls_ = std::make_shared<worker_calls>(*session_, settings_.mount, settings_.name);
    describer_ = std::make_shared<task_describer>(calls_, around_.timer);
  }
  return connect()
      .then([this] { return serve(); })
      .catch_([this](kj::Exception&& error) { return recover(kj::mv(error)); })
      .then([this] { return stay_registered(); });
}

kj::Promise<void> worker::connect() {
  auto connected =
      session_->when_connected().then([this] { report(outage_.session_opened(monotonic_now())); });
  const auto deadline = outage_.deadline();
  if (!deadline) return connected;
  const auto left = std::max(*deadline - monotonic_now(), troupe::nanoseconds{0});
  // `abort` comes after the join, so that a late connection cannot revive the worker.
  return connected.then([] { return true; })
      .exclusiveJoin(
          around_.timer.afterDelay(left.count() * kj::NANOSECONDS).then([] { return false; }))
      .then([this](bool is_connected) -> kj::Promise<void> {
        if (is_connected) return kj::READY_NOW;
        expiry_ = outage_.expiry_message();
        abort();
        return kj::NEVER_DONE;
      });
}

void worker::report(const std::string& message) {
  if (!message.empty()) log_.connection_changed(message);
}

kj::Promise<void> worker::serve() {
  auto failure = new_signal(serving_);
  core_.open();
  advance();
  return failure;
}

kj::Promise<void> worker::recover(kj::Exception&& error) {
  const auto problem = client::problem_of(error);
  if (!was_registered_ && is_permanent(problem.what)) return kj::mv(error);
  if (session_->is_rejected()) return kj::READY_NOW;
  if (session_->state() == client::session_state::lost)
    core_.session_lost(now());
  else if (was_registered_ && problem.what == client::fault::node_exists)
    report(outage_.call_failed(
        troupe::formatted("the name {} is still registered by another session; the worker "
                          "registers again as soon as that session has ended",
                          settings_.name)));
  else
    report(outage_.call_failed(problem.text));
  advance();
  return around_.timer.afterDelay(outage_.next_pause(jitter_()).count() * kj::NANOSECONDS);
}

// ------------------------------------------------------------------------------------ the calls

kj::Promise<void> worker::send(call_id id, const register_call& call) {
  return calls_->register_worker(call, settings_.takeover_key).then([this, id] {
    if (!core_.registered(id)) return;
    log_.registered();
    was_registered_ = true;
  });
}

kj::Promise<void> worker::send(call_id id, const poll_call& call) {
  return calls_->poll(call).then([this, id](std::vector<received_task>&& inbox) {
    outage_.call_succeeded();
    for (auto& task : inbox)
      if (!takes_job(task.task)) task.details.reset();  // So it comes to `prepare`.
    core_.polled(id, std::move(inbox));
  });
}

kj::Promise<void> worker::send(call_id id, const report_call& call) {
  return calls_->report(call).then(
      [this, id](report_reply&& reply) { core_.reported(id, std::move(reply), now()); });
}

kj::Promise<void> worker::send(call_id id, const logs_call& call) {
  const auto refused = [this](kj::Exception&& error) {
    if (session_->state() == client::session_state::lost) kj::throwFatalException(kj::mv(error));
    const auto reason = client::problem_of(error).text;
    if (std::exchange(last_output_failure_, reason) != reason) log_.output_dropped(reason);
  };
  return calls_->append_logs(call)
      .then([this] { last_output_failure_.clear(); }, kj::cp(refused))
      .then([this, id] { core_.logs_sent(id, outbox_); });
}

void worker::send_calls(instant time) {
  for (const auto& call : core_.take_calls(outbox_, time)) {
    const auto failed = [this, id = call.id](kj::Exception&& error) {
      const bool exceeds_limit = client::problem_of(error).what == client::fault::limit_exceeded;
      if (core_.failed(id, exceeds_limit)) serving_->reject(kj::mv(error));
    };
    auto sent = kj::evalNow([&] {
      return std::visit([&](const auto& request) { return send(call.id, request); }, call.request);
    });
    tasks_.add(sent.catch_(kj::cp(failed)).then([this] { advance(); }));
  }
}

// --------------------------------------------------------------------------------- the commands

void worker::advance() {
  const auto time = now();
  const auto next = table_.step(time);
  for (const auto id : next.prepare)
    prepare(id);
  for (const auto id : next.start)
    start(id);
  for (const auto id : next.stop)
    stop(id);
  for (const auto id : next.hung)
    report(troupe::formatted(
        "warning: task {} is hung: its processes still run after their stop, and take a slot; if "
        "they outlast --kill-after, look for a blocked disk or a process of another user",
        describe(id)));
  for (const auto id : next.overlapping)
    report(troupe::formatted("warning: task {} starts beside its earlier attempt, which is hung",
                             describe(id)));
  send_calls(time);
  set_alarm(time);
  if (core_.has_ended()) drained_->fulfill();
}

/// A timer that rings too early costs only a step, so it is replaced only by an earlier one.
void worker::set_alarm(instant time) {
  const auto deadline = core_.next_deadline(outbox_, time);
  if (!deadline) return;
  const auto delay =
      std::min<duration>(*deadline - time, client::suspend_meter::check_interval.count());
  if (alarm_at_ && *alarm_at_ <= time + delay) return;
  alarm_.cancel("replaced");
  alarm_at_ = time + delay;
  const auto ring = [this] {
    alarm_at_.reset();
    advance();
  };
  tasks_.add(alarm_.wrap(around_.timer.afterDelay(delay * kj::MILLISECONDS))
                 .then(kj::cp(ring), [](kj::Exception&&) { /* replaced */ }));
}

/// The inbox can hold the task of an earlier worker with this name.
bool worker::takes_job(const task_name& task) const {
  return settings_.record.jobs.empty() || matches_any(settings_.record.jobs, task.job);
}

void worker::prepare(attempt_id id) {
  const auto failed = [this, id, calls = calls_](kj::Exception&& error) {
    if (calls != calls_) return;
    if (session_->state() == client::session_state::lost)
      serving_->reject(kj::mv(error));
    else
      table_.unreadable(id, error.getDescription().cStr());
  };
  const auto& one = table_.at(id);
  auto read = takes_job(one.assignment.task)
                  ? read_inputs(describer_, one.assignment.task, one.inputs)
                  : kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                  kj::str("the worker's --job excludes this job; give workers with "
                                          "different jobs different names")};
  tasks_.add(read.then([this, id](task_inputs&& inputs) { table_.prepared(id, std::move(inputs)); },
                       kj::cp(failed))
                 .then([this] { advance(); }));
}

void worker::start(attempt_id id) {
  const auto& one = table_.at(id);
  const auto key = one.inputs.value().key;
  log_.started(one.assignment, key);
  outbox_.started(id, one.assignment);
  tasks_.add(commands_
                 .run(one.assignment, *one.inputs, new_signal(stops_[id]),
                      [this, id](std::string_view bytes) { add_output(id, bytes); })
                 .then([this, id, key](report_text&& outcome) {
                   const auto& ended = table_.at(id);
                   log_.ended(ended.assignment, key, ended.stop_sent ? nullptr : &outcome);
                   if (ended.is_hung)
                     report(troupe::formatted(
                         "task {} is no longer hung, so its slot is free again", describe(id)));
                   stops_.erase(id);
                   core_.ended(id, std::move(outcome), outbox_);
                   advance();
                 }));
}

void worker::stop(attempt_id id) {
  const auto& task = table_.at(id).assignment;
  auto reason = withdrawal_reason(core_.is_offline(), table_.is_draining());
  if (table_.is_overdue(id, now()))
    reason = troupe::formatted(
        "it has exceeded the task's timeout of {} ms; make the task faster, or raise its `timeout`",
        task.limits.start_to_close);
  else if (rejection_)
    reason = "the server has rejected the worker's credentials";
  else if (expiry_)
    reason = "the outage has exceeded --max-outage";
  report(troupe::formatted("stopping {}: {}", describe(id), reason));
  stops_.at(id)->fulfill();
}

std::string worker::describe(attempt_id id) const {
  const auto& task = table_.at(id).assignment;
  return troupe::formatted("{} attempt {}", entry_of(task.task), task.attempt);
}

void worker::add_output(attempt_id id, std::string_view bytes) {
  const auto time = now();
  outbox_.printed(id, bytes, time);
  set_alarm(time);
}

}  // namespace scheduler::worker
