/// The driver of `worker_session`: keeps a session with the scheduler and runs commands.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/client/outage_tracker.hpp>
#include <troupe/client/session.hpp>
#include <troupe/client/suspend_meter.hpp>

#include "client/worker/codec/worker_calls.hpp"
#include "client/worker/core/worker_session.hpp"
#include "client/worker/input_reader.hpp"
#include "client/worker/launcher.hpp"

namespace scheduler::worker {

struct worker_settings {
  troupe::client::settings connection;
  std::string mount;
  std::string name;
  worker_record record;
  std::optional<troupe::nanoseconds> max_outage = std::nullopt;  ///< Empty for no limit.
  std::string takeover_key = {};  ///< Without it, a new session waits for the lost one to expire.
  duration kill_after = 0;        ///< The time from the stop of a command to its kill.
};

/// Receives the events that an operator wants to see.
class worker_log {
public:
  virtual void registered() = 0;
  /// `message` is about an outage, or a command that must stop. It is not empty.
  virtual void connection_changed(const std::string& message) = 0;
  /// The scheduler has refused output of tasks. The same reason is not repeated.
  virtual void output_dropped(const std::string& reason) = 0;
  /// `key` is the key of the task's run, if it has one.
  virtual void started(const assignment_text& task, const std::string& key) = 0;
  /// `outcome` is null if the worker stopped the command.
  virtual void ended(const assignment_text& task, const std::string& key,
                     const report_text* outcome) = 0;

protected:
  ~worker_log() = default;
};

/// Runs on one event loop, and reaches the network, the time and processes only through ports.
class worker final : private kj::TaskSet::ErrorHandler {
public:
  worker(worker_settings settings, troupe::client::environment around, launcher& commands,
         worker_log& log);
  ~worker() noexcept = default;

  /// Works until it has drained, and closes its session. Returns the number of outcomes that it
  /// could not report. Fails if the scheduler refuses the first registration.
  kj::Promise<std::size_t> run();
  /// The server's reason if it has rejected the worker's credentials. The worker then aborts.
  [[nodiscard]] const std::optional<std::string>& rejection() const { return rejection_; }
  /// Set if an outage has lasted longer than `max_outage`. The worker then aborts.
  [[nodiscard]] const std::optional<std::string>& expiry() const { return expiry_; }
  /// Takes no more tasks, and lets the running commands finish.
  void drain();
  /// Takes no more tasks, and stops the running commands.
  void abort();

private:
  /// Registers and serves, again after every failure.
  kj::Promise<void> stay_registered();
  /// Ends only by the failure of a call.
  kj::Promise<void> serve();
  /// Waits for the session. If the outage's deadline comes first, it aborts and never resolves.
  kj::Promise<void> connect();
  void report(const std::string& message);
  kj::Promise<void> recover(kj::Exception&& error);

  /// Each makes the call, and passes its reply to the core.
  kj::Promise<void> send(call_id id, const register_call& call);
  kj::Promise<void> send(call_id id, const poll_call& call);
  kj::Promise<void> send(call_id id, const report_call& call);
  kj::Promise<void> send(call_id id, const logs_call& call);
  void send_calls(instant time);

  /// Carries out what the core wants after an event.
  void advance();
  void set_alarm(instant time);
  [[nodiscard]] bool takes_job(const task_name& task) const;
  void prepare(attempt_id id);
  void start(attempt_id id);
  void stop(attempt_id id);
  /// Names an attempt in a message.
  [[nodiscard]] std::string describe(attempt_id id) const;
  void add_output(attempt_id id, std::string_view bytes);

  void taskFailed(kj::Exception&& error) override;
  [[nodiscard]] instant now() const;
  [[nodiscard]] troupe::monotonic_time monotonic_now() const;

  worker_settings settings_;
  troupe::client::environment around_;
  launcher& commands_;
  worker_log& log_;
  worker_session core_;
  attempt_table& table_ = core_.attempts();
  log_outbox outbox_;
  std::string last_output_failure_;  ///< Empty after the scheduler has accepted output.

  std::shared_ptr<troupe::client::session> session_;
  std::shared_ptr<worker_calls> calls_;  ///< Of `session_`.
  std::shared_ptr<task_describer> describer_;
  bool was_registered_ = false;  ///< At least one registration has succeeded.
  std::optional<std::string> rejection_, expiry_;
  troupe::client::outage_tracker outage_{settings_.max_outage};
  std::mt19937_64 jitter_{around_.seed};

  /// One entry for each started attempt. It is fulfilled when the command must stop.
  std::map<attempt_id, kj::Own<kj::PromiseFulfiller<void>>> stops_;
  kj::Own<kj::PromiseFulfiller<void>> serving_, drained_;
  troupe::client::suspend_meter suspended_;
  kj::Canceler alarm_;               ///< Wraps the only timer.
  std::optional<instant> alarm_at_;  ///< Empty while that is not set.
  kj::TaskSet tasks_{*this};
};

}  // namespace scheduler::worker
