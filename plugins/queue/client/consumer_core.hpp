/// The rules of a queue's consumer (docs/recipes/queues.md#consumers), without I/O or a clock.
/// `troupe queue consume` and the actor pool drive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/client/batch_limit.hpp>
#include <troupe/recipes/queue.hpp>

#include "../core/redelivery.hpp"

namespace troupe::queues {

struct consumer_rules {
  std::string queue = {};
  std::string mount = {};
  std::uint32_t concurrency = 1;
  std::uint32_t prefetch = 0;
  milliseconds visibility{30'000};
  std::optional<milliseconds> retry_delay = {};  ///< Default: `backoff_delay`.
  std::uint64_t max_jobs = 0;  ///< The consumer drains after starting so many. Zero: no limit.
};

/// The driver reports events, and then calls `advance` and carries out its effects.
class consumer_core {
public:
  using job_id = std::uint64_t;
  using call_id = std::uint64_t;
  using request = std::variant<take, ack, nack, release, extend_many>;
  using answer =
      std::variant<take_result, ack_result, nack_result, release_result, extend_many_result>;

  /// The longest time for which an ack waits for a take while prefetched messages run.
  static constexpr milliseconds max_ack_delay{50};
  /// Prefetched messages go back if no job has started or ended for this long.
  static constexpr milliseconds max_stall{30'000};

  struct call {
    call_id id = 0;
    request params;
  };
  struct job {
    job_id id = 0;
    message input;
  };
  /// What the user should know about a message.
  struct notice {
    enum class kind : std::uint8_t { stale, returned, dead };
    kind what = kind::stale;
    std::string message_id;
    std::string reason;  ///< Of the failure, for `returned` and `dead`.
  };
  struct effects {
    std::vector<call> calls;  ///< Each ends with `answered`, `refused` or the session.
    std::vector<job> starts;  ///< Each ends with `handled`, `failed` or `stopped`.
    std::vector<job_id> aborts;
    std::vector<notice> notices;
  };

  explicit consumer_core(consumer_rules rules);

  void session_opened() { has_session_ = true; }
  /// The consumer keeps its messages, and moves them to the next session if it still can.
  void session_lost();
  /// Aborts all jobs and forgets all other messages. It follows `session_lost`.
  void abandon_messages();
  /// Running jobs finish, and no other starts.
  void drain();

  void handled(job_id id);
  void failed(job_id id, std::string reason, std::uint64_t random);
  /// The job was interrupted, so its message returns without a delay.
  void stopped(job_id id);

  // These three ignore the calls of an earlier session.
  void answered(call_id id, answer results, monotonic_time now);
  /// Returns false if the error is unexpected. The driver then calls `repeat` after a pause.
  [[nodiscard]] bool refused(call_id id, const call_error& error, monotonic_time now);
  void repeat(call_id id);

  [[nodiscard]] effects advance(monotonic_time now);
  /// When `advance` is needed without another event.
  [[nodiscard]] std::optional<monotonic_time> deadline() const;
  /// Whether the drain is complete. A waiting take may remain, which the driver cancels.
  [[nodiscard]] bool is_done() const;

private:
  enum class state : std::uint8_t {
    prefetched,  ///< It waits for a free slot.
    running,
    aborted,  ///< The consumer has lost the message, and its job has not ended yet.
    // In the remaining states, the outcome is unreported or its call is unanswered.
    handled,
    failed,
    stopped,
    unstarted,  ///< A drain or a stall has found it prefetched.
  };
  struct delivery {
    message input;  ///< The data moves to the job.
    state phase = state::prefetched;
    /// The last take or extension in this session. Empty if there was none.
    std::optional<monotonic_time> confirmed_at = {};
    bool is_extending = false;
    milliseconds delay{0};    ///< Of the nack.
    std::string reason = {};  ///< Of the nack.
  };

  enum class method : std::uint8_t { take, ack, nack, release, extend_many };
  struct pending_call {
    method what = method::take;
    std::vector<job_id> subjects;  ///< For a take, the messages that it acknowledges.
  };
  enum class take_state : std::uint8_t {
    none,
    immediate,   ///< Its answer comes at once, so acks can wait for the next take.
    waiting,     ///< It waits at an empty queue, or for the pause after a refusal.
    after_acks,  ///< A take was refused, and the next one follows the answer to its acks.
  };

  void end_job(job_id id, state outcome);
  void queue_report(job_id id);
  void confirm(const pending_call& done, const std::vector<std::string>& stale, monotonic_time now);
  void lose(job_id id);
  void accept(std::vector<message> messages, monotonic_time now);

  void release_prefetched();
  void note_progress(monotonic_time now);
  /// When the prefetched messages go back, unless a job starts or ends before.
  [[nodiscard]] std::optional<monotonic_time> stall_time() const;

  void start_jobs(monotonic_time now);
  [[nodiscard]] bool may_start(const delivery& next, monotonic_time now) const;
  void send_take(monotonic_time now);
  void send_acks();
  void send_returns();
  void send_extensions(monotonic_time now);
  void send(method what, std::vector<job_id> subjects, request params);
  [[nodiscard]] std::vector<std::string> receipts_of(const std::vector<job_id>& ids) const;

  const consumer_rules rules_;
  const milliseconds extension_period_;

  std::map<job_id, delivery> deliveries_;  ///< At most `concurrency` + `prefetch`.
  std::deque<job_id> prefetched_;          ///< In the order of their takes.
  std::deque<job_id> unsent_acks_, unsent_nacks_, unsent_releases_;
  std::size_t running_ = 0;  ///< Jobs that have not ended, aborted ones too.
  std::uint64_t started_ = 0;
  bool runs_alone_ = false;  ///< The only job has a marked message.
  bool is_draining_ = false;
  monotonic_time progress_at_;  ///< When messages last arrived, or a job last started or ended.
  bool has_job_ended_ = false;  ///< Since the last `advance`.
  bool is_slow_ = false;        ///< After a stall, nothing is prefetched until a job ends sooner.

  bool has_session_ = false;
  std::map<call_id, pending_call> calls_;
  take_state take_ = take_state::none;
  monotonic_time take_sent_at_;
  client::batch_limit batch_;
  bool was_queue_empty_ = false;            ///< The last take has returned no message.
  std::optional<monotonic_time> acks_due_;  ///< When `unsent_acks_` go without a take.
  monotonic_time extensions_due_;

  std::uint64_t next_id_ = 1;  ///< Of jobs and calls.
  effects effects_;
};

}  // namespace troupe::queues
