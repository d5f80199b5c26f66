#include "client/worker/worker.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/recipe.hpp>

#include "client/worker/input_reader.hpp"
#include "core/assignment/job_filter.hpp"
#include "core/znodes/layout.hpp"

namespace scheduler::worker {
namespace {

namespace client = troupe::client;

/// The leader ends only one poll early for a cancellation, and that reply can be lost.
constexpr duration busy_poll_ms = 1'000;
constexpr duration idle_poll_ms = 30'000;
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
      table_(settings_.record.slots, {.kill_after = settings_.kill_after}) {
  settings_.record.features.emplace_back(next_task_feature);
  settings_.record.features.emplace_back(brief_polls_feature);
}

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
    note_lost_session();
    abort();
    return kj::NEVER_DONE;
  }
  if (!session_ || session_->state() == client::session_state::lost) {
    if (session_) {
      note_lost_session();
      report(outage_.session_failed("the session is lost: " + session_->last_failure(),
                                    monotonic_now()));
    }
    calls_.reset();
    ++around_.seed;
    session_ = std::make_shared<client::session>(around_, settings_.connection);
    calls_.emplace(*session_, settings_.mount, settings_.name);
  }
  table_.update_record(settings_.record);
  return connect()
      .then([this] { return register_worker(); })
      .then([this] { return serve(); })
      .catch_([this](kj::Exception&& error) { return recover(kj::mv(error)); })
      .then([this] { return stay_registered(); });
}

kj::Promise<void> worker::register_worker() {
  return calls_->register_worker(settings_.record, settings_.takeover_key);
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

/// Ends only by an exception.
kj::Promise<void> worker::serve() {
  is_offline_ = false;
  table_.registered();
  log_.registered();
  was_registered_ = true;
  table_.begin_poll();  // Without names, the first poll returns any assignment at once.
  return poll({}).exclusiveJoin(send());
}

void worker::note_lost_session() {
  is_offline_ = true;
  table_.session_lost(now());
}

kj::Promise<void> worker::recover(kj::Exception&& error) {
  const auto problem = client::problem_of(error);
  if (!was_registered_ && is_permanent(problem.what)) return kj::mv(error);
  if (session_->is_rejected()) return kj::READY_NOW;
  if (session_->state() == client::session_state::lost)
    note_lost_session();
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

kj::Promise<void> worker::poll(const std::vector<std::string>& known) {
  const bool is_idle = known.empty() && table_.running() + table_.unreported() == 0;
  return calls_->poll(known, is_idle ? idle_poll_ms : busy_poll_ms)
      .then([this](const received_tasks& inbox) {
        outage_.call_succeeded();
        table_.assigned(inbox.assignments);
        advance(inbox);
        return poll(table_.begin_poll());
      });
}

kj::Promise<void> worker::send() {
  const auto again = [this] { return send(); };
  if (table_.update_record(settings_.record)) return register_worker().then(kj::cp(again));
  // Output and reports take turns, so that a flood of output cannot hold back heartbeats.
  auto output = outbox_.take(now());
  if (!output.empty())
    return send_output(std::move(output))
        .then([this]() -> kj::Promise<void> {
          if (table_.update_record(settings_.record)) return register_worker();
          return send_reports(table_.take_reports(now()));
        })
        .then(kj::cp(again));
  if (auto reports = table_.take_reports(now()); !reports.empty())
    return send_reports(std::move(reports)).then(kj::cp(again));
  auto woken = new_signal(wake_sender_);
  if (const auto round = outbox_.next_round())
    woken = woken.exclusiveJoin(
        around_.timer.afterDelay(std::max<duration>(*round - now(), 0) * kj::MILLISECONDS));
  return woken.then(kj::cp(again));
}

/// Refused output is dropped, because logging must not fail a task.
kj::Promise<void> worker::send_output(std::vector<outgoing_log> batch) {
  auto call = calls_->append_logs(batch);
  const auto refused = [this](kj::Exception&& error) {
    if (session_->state() == client::session_state::lost) kj::throwFatalException(kj::mv(error));
    const auto reason = client::problem_of(error).text;
    if (std::exchange(last_output_failure_, reason) != reason) log_.output_dropped(reason);
  };
  return call.then([this] { last_output_failure_.clear(); }, kj::cp(refused))
      .then([this, batch = std::move(batch)] { outbox_.sent(batch); });
}

kj::Promise<void> worker::send_reports(std::vector<outgoing_report> reports) {
  // A reader takes the log of an ended attempt for complete.
  std::erase_if(reports, [this](const auto& report) { return outbox_.delays_report(report.id); });
  if (reports.empty()) return kj::READY_NOW;
  auto responses = calls_->report(reports);
  const auto batch = std::make_shared<const std::vector<outgoing_report>>(std::move(reports));
  return responses.then(
      [this, batch](const report_reply& received) -> kj::Promise<void> {
        for (std::size_t i = 0; i < batch->size(); ++i)
          table_.responded((*batch)[i], received.responses[i], now());
        table_.continued(*batch, received.next.assignments);
        advance(received.next);
        return kj::READY_NOW;
      },
      [this, batch](kj::Exception&& error) -> kj::Promise<void> {
        // The ends of runs with many followers can exceed one transaction.
        if (batch->size() == 1 || client::problem_of(error).what != client::fault::limit_exceeded)
          return kj::mv(error);
        const auto half = batch->begin() + std::ssize(*batch) / 2;
        return send_reports({batch->begin(), half}).then([this, batch, half] {
          return send_reports({half, batch->end()});
        });
      });
}

// --------------------------------------------------------------------------------- the commands

void worker::advance(const received_tasks& received) {
  const auto next = table_.step(now());
  for (const auto id : next.prepare)
    prepare(id, received);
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
  if (wake_sender_.get() != nullptr) wake_sender_->fulfill();

  alarm_.cancel("replaced");
  if (const auto deadline = table_.next_deadline(now())) {
    const auto delay =
        std::min<duration>(*deadline - now(), client::suspend_meter::check_interval.count());
    tasks_.add(alarm_.wrap(around_.timer.afterDelay(delay * kj::MILLISECONDS))
                   .then([this] { advance(); }, [](kj::Exception&&) { /* replaced */ }));
  }
  if (table_.is_drained(is_offline_)) drained_->fulfill();
}

/// The details save the read of the job's definition, which has the payloads of all its tasks.
kj::Promise<task_inputs> worker::inputs_of(const assignment_text& assignment,
                                           const received_tasks& received) {
  auto read = [session = session_, paths = layout{settings_.mount},
               task = assignment.task](std::optional<described_task> described) {
    return read_inputs(session, paths, task, std::move(described));
  };
  const auto given = received.details.find({entry_of(assignment.task), assignment.fence});
  if (given != received.details.end()) return read(given->second);
  return calls_->describe(assignment.task).then(kj::mv(read));
}

void worker::prepare(attempt_id id, const received_tasks& received) {
  const auto failed = [this, id, session = session_](kj::Exception&& error) {
    if (session->state() != client::session_state::lost)
      table_.unreadable(id, error.getDescription().cStr());
    else if (session == session_)
      note_lost_session();
  };
  const auto& task = table_.assignment(id).task;
  // The inbox can hold the task of an earlier worker with this name.
  auto read = job_filter{settings_.record.jobs}.admits(task.job)
                  ? inputs_of(table_.assignment(id), received)
                  : kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                  kj::str("the worker's --job excludes this job; give workers with "
                                          "different jobs different names")};
  tasks_.add(read.then([this, id](task_inputs&& inputs) { table_.prepared(id, std::move(inputs)); },
                       kj::cp(failed))
                 .then([this] { advance(); }));
}

void worker::start(attempt_id id) {
  const auto key = table_.inputs(id).key;
  log_.started(table_.assignment(id), key);
  outbox_.started(id, table_.assignment(id));
  tasks_.add(commands_
                 .run(table_.assignment(id), table_.inputs(id), new_signal(stops_[id]),
                      [this, id](std::string_view bytes) { add_output(id, bytes); })
                 .then([this, id, key](report_text&& outcome) {
                   log_.ended(table_.assignment(id), key,
                              table_.was_stopped(id) ? nullptr : &outcome);
                   if (table_.is_hung(id))
                     report(troupe::formatted(
                         "task {} is no longer hung, so its slot is free again", describe(id)));
                   stops_.erase(id);
                   outbox_.ended(id);
                   table_.ended(id, std::move(outcome));
                   advance();
                 }));
}

void worker::stop(attempt_id id) {
  const auto& task = table_.assignment(id);
  auto reason = withdrawal_reason(is_offline_, table_.is_draining());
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
  const auto& task = table_.assignment(id);
  return troupe::formatted("{} attempt {}", entry_of(task.task), task.attempt);
}

void worker::add_output(attempt_id id, std::string_view bytes) {
  const bool had_round = outbox_.next_round().has_value();
  outbox_.printed(id, bytes, now());
  if (!had_round && wake_sender_.get() != nullptr) wake_sender_->fulfill();
}

}  // namespace scheduler::worker
