/// A worker's side of the protocol, for both `troupe worker` and the task pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/worker/core/attempt_table.hpp"
#include "client/worker/core/log_outbox.hpp"

namespace scheduler::worker {

/// Never reused.
using call_id = std::uint64_t;

struct register_call {
  worker_record record;
};
struct poll_call {
  std::vector<std::string> known;
  duration timeout = 0;
};
struct report_call {
  std::vector<outgoing_report> reports;
  std::uint32_t start_next = 0;
};
struct logs_call {
  std::vector<outgoing_log> chunks;
};

struct session_call {
  call_id id = 0;
  std::variant<register_call, poll_call, report_call, logs_call> request;
};

struct report_reply {
  std::vector<report_response> responses;  ///< One for each report.
  std::vector<received_task> next;
};

/// A pure state machine that decides which calls a worker makes. After every event, its driver
/// carries out `attempts().step`, sends `take_calls`, and sets one timer for `next_deadline`. It
/// passes the end of each call back; an id from before the loss of a session is ignored.
///
/// The driver owns the outbox, because handlers may print from other threads.
///
/// Invariants: one poll, one registration, one call with output and two with reports are in flight
/// at most; no report leaves before a changed record is registered; an attempt's final report
/// leaves after its last output has arrived.
class worker_session {
public:
  /// While the scheduler serves one call, the worker runs the tasks that the other has returned.
  static constexpr std::size_t max_report_calls = 2;

  worker_session(worker_record record, stop_rules rules);

  /// For the events and the actions of commands.
  [[nodiscard]] attempt_table& attempts() { return table_; }
  [[nodiscard]] const attempt_table& attempts() const { return table_; }

  /// The driver has a session, for the first time or after a pause, so the worker registers.
  void open();
  void session_lost(instant now);
  /// Registers a changed load. If that fails, nothing pauses, and the next reading tries again.
  void set_load(std::int64_t load);
  /// The command has ended, and `outbox` has all its output.
  void ended(attempt_id id, report_text outcome, log_outbox& outbox);

  [[nodiscard]] std::vector<session_call> take_calls(log_outbox& outbox, instant now);
  /// Returns true if this registration has completed `open`.
  bool registered(call_id id);
  void polled(call_id id, std::vector<received_task> inbox);
  void reported(call_id id, report_reply reply, instant now);
  /// Also for output that the scheduler has refused, because logging must not fail a task.
  void logs_sent(call_id id, log_outbox& outbox);
  /// Returns true if the driver must pause, and then call `open`. The registration may be the
  /// cause, for example if its znode was deleted.
  /// @param exceeds_limit the call was too much for one transaction
  [[nodiscard]] bool failed(call_id id, bool exceeds_limit);

  [[nodiscard]] std::optional<instant> next_deadline(const log_outbox& outbox, instant now) const;
  /// Whether the worker has no registration in a live session.
  [[nodiscard]] bool is_offline() const { return is_offline_; }
  /// Whether `take_calls` has found the worker drained. It then only has to close its session.
  [[nodiscard]] bool has_ended() const { return state_ == state::ended; }

private:
  enum class state : std::uint8_t {
    paused,       ///< No call leaves until `open`. Replies still count.
    registering,  ///< Only the registration leaves.
    serving,
    ended,
  };
  struct pending_registration {
    call_id id = 0;
    bool is_only_load = false;
  };
  struct pending_report {
    report_call call;
    std::size_t bytes = 0;
    /// The names and fences that polls have delivered meanwhile. They may have ended already.
    std::set<std::pair<std::string, std::uint64_t>> polled = {};
  };
  struct pending_logs {
    call_id id = 0;
    logs_call call;
    std::size_t bytes = 0;
  };

  void forget_calls();
  void add_registration(std::vector<session_call>& calls);
  void add_poll(instant now, std::vector<session_call>& calls);
  bool add_report(instant now, std::vector<session_call>& calls);
  void add_logs(log_outbox& outbox, instant now, std::vector<session_call>& calls);
  [[nodiscard]] instant next_poll_at() const;
  [[nodiscard]] bool is_link_busy() const;

  attempt_table table_;
  worker_record record_;
  state state_ = state::paused;
  bool is_offline_ = true;
  call_id next_call_ = 1;

  std::optional<pending_registration> registration_;
  bool is_record_due_ = false;  ///< No call has carried the table's part of `record_`.
  bool is_load_due_ = false;
  std::optional<std::int64_t> sent_load_;  ///< Empty after a failed registration.

  std::optional<call_id> poll_;
  bool is_first_poll_ = false;  ///< Since the registration.
  instant polled_at_ = 0;       ///< When the last poll left.
  std::size_t inbox_size_ = 0;  ///< In the last poll's reply.

  std::map<call_id, pending_report> reports_;
  std::size_t batch_limit_ = attempt_table::max_batch_reports;
  std::optional<pending_logs> logs_;
  bool is_output_next_ = false;  ///< Output and reports take turns on a busy link.
};

}  // namespace scheduler::worker
