#include <algorithm>
#include <chrono>
#include <map>
#include <random>
#include <set>
#include <stdexcept>
#include <utility>
#include <variant>

#include <caf/actor_system.hpp>

#include <troupe/base/text.hpp>
#include <troupe/embed/worker_pool.hpp>
#include <troupe/patterns/queue_pool.hpp>
#include <troupe/sdk/log.hpp>

#include "consumer_core.hpp"

namespace troupe::queues {
namespace {

monotonic_time steady_now() { return {std::chrono::steady_clock::now().time_since_epoch()}; }

consumer_rules rules_of(const pool_options& options) {
  consumer_rules rules{.queue = options.queue,
                       .mount = options.mount,
                       .concurrency = options.concurrency,
                       .prefetch = options.prefetch,
                       .visibility = options.visibility};
  if (options.retry_delay != exponential_backoff) rules.retry_delay = options.retry_delay;
  return rules;
}

/// Runs the jobs of a `consumer_core` on workers, and its calls in the supervisor's session.
class queue_pool final : public embed::worker_pool {
public:
  queue_pool(caf::actor_config& config, endpoint servers, pool_options options,
             std::function<caf::actor()> spawn_worker)
      : worker_pool(config,
                    {std::move(servers), "queue pool " + options.queue, options.session_timeout,
                     options.stop_timeout},
                    std::move(spawn_worker)),
        pool_(std::move(options)), core_(rules_of(pool_)) {}

private:
  struct started_job {
    std::string message_id;
    monotonic_time started_at;
    bool is_lost = false;     ///< The receipt is stale, and the worker is being stopped.
    bool is_overdue = false;  ///< The answer timeout has passed, and the worker is being stopped.
  };

  void on_session() override {
    if (pool_.answer_timeout && !std::exchange(checks_answers_, true)) abort_overdue_jobs();
    core_.session_opened();
    advance();
  }

  // The end of the session returns its messages, so other consumers may have them by now.
  void on_session_end() override {
    core_.session_lost();
    core_.abandon_messages();
    advance();
  }

  void on_stop() override { advance(); }

  void advance() {
    if (is_stopping()) core_.drain();
    auto effects = core_.advance(steady_now());
    for (const auto& next : effects.calls)
      std::visit([&](const auto& params) { send_call(next.id, params); }, next.params);
    for (const auto id : effects.aborts) {
      started_.at(id).is_lost = true;
      abort_job(id);
    }
    for (auto& next : effects.starts)
      start(std::move(next));
    for (const auto& notice : effects.notices) {
      if (notice.what != consumer_core::notice::kind::stale) continue;
      warn({client::fault::fenced, "fenced",
            "the pool no longer holds a message, which may be delivered again; if this recurs, "
            "raise `visibility`, or check the servers with `troupe doctor`"});
    }
    if (core_.is_done()) return finish();
    if (const auto due = core_.deadline()) wake_at(*due);
  }

  /// A timer cannot be cancelled, so this sets one only if no earlier one is pending.
  void wake_at(monotonic_time due) {
    if (!wakeups_.empty() && *wakeups_.begin() <= due) return;
    wakeups_.insert(due);
    after(std::max(std::chrono::ceil<milliseconds>(due - steady_now()), milliseconds{0}),
          [this, due] {
            wakeups_.erase(due);
            advance();
          });
  }

  template <class Request>
  void send_call(consumer_core::call_id id, const Request& params) {
    call(params, [this, id](const call_result<result_for<Request>>& results) {
      if (results)
        core_.answered(id, *results, steady_now());
      else
        on_refusal(id, results.error());
      advance();
    });
  }

  void on_refusal(consumer_core::call_id id, const call_error& error) {
    if (core_.refused(id, error, steady_now())) return;
    // Other limits are the server's options, which a reload can raise.
    const bool is_name_too_long =
        error.is(client::fault::limit_exceeded) && error.size == pool_.queue.size();
    if (is_name_too_long) return fail(error);
    retry(error, [this, id] {
      core_.repeat(id);
      advance();
    });
  }

  void start(consumer_core::job next) {
    started_.emplace(next.id, started_job{next.input.id, steady_now()});
    start_job<handled>(next.id, std::move(next.input),
                       [this, id = next.id](const result<handled>& outcome) {
                         settle(id, outcome);
                         advance();
                       });
  }

  void settle(job_id id, const result<handled>& outcome) {
    const auto ended = std::move(started_.at(id));
    started_.erase(id);
    if (ended.is_lost) return core_.stopped(id);
    if (outcome) return core_.handled(id);
    const auto reason = ended.is_overdue
                            ? formatted("the worker has not answered within the answer_timeout of "
                                        "{} ms; raise that timeout, or make the worker faster",
                                        pool_.answer_timeout->count())
                            : outcome.error().message;
    sdk::log::warning("queue_worker_failed",
                      {{"queue", pool_.queue},
                       {"message", ended.message_id},
                       {"reason", reason},
                       {"do", "if this recurs, check the worker; `troupe queue peek QUEUE --dead` "
                              "lists the dead letters"}});
    core_.failed(id, reason, std::random_device{}());
  }

  /// One timer serves all jobs.
  void abort_overdue_jobs() {
    const auto now = steady_now();
    for (auto& [id, job] : started_) {
      if (std::chrono::floor<milliseconds>(now - job.started_at) < *pool_.answer_timeout) continue;
      job.is_overdue = true;
      abort_job(id);
    }
    const auto shortest = std::min(pool_.visibility, *pool_.answer_timeout);
    after(std::max(shortest / 4, milliseconds{1}), [this] { abort_overdue_jobs(); });
  }

  const pool_options pool_;
  consumer_core core_;
  std::map<job_id, started_job> started_;
  std::set<monotonic_time> wakeups_;  ///< The times of the pending timers of `wake_at`.
  bool checks_answers_ = false;       ///< The timer of `abort_overdue_jobs` runs.
};

}  // namespace

caf::actor spawn_pool(caf::actor_system& system, endpoint servers, pool_options options,
                      std::function<caf::actor()> spawn_worker) {
  const auto subject = formatted("troupe: the pool of queue \"{}\" ", options.queue);
  if (options.concurrency == 0 || options.visibility <= milliseconds{0} ||
      options.answer_timeout.value_or(milliseconds{1}) <= milliseconds{0})
    throw std::invalid_argument{subject +
                                "needs a positive concurrency, visibility and answer_timeout"};
  return system.spawn<queue_pool>(std::move(servers), std::move(options), std::move(spawn_worker));
}

}  // namespace troupe::queues
