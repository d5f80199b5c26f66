#include <algorithm>
#include <chrono>
#include <map>
#include <stdexcept>
#include <utility>

#include <caf/actor_system.hpp>

#include <troupe/embed/worker_pool.hpp>
#include <troupe/patterns/queue_pool.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::queues {
namespace {

/// The recipe's limit for the messages of one take.
constexpr std::size_t max_take = 500;

/// Invariant: the deliveries, plus the messages that the pending take may return, are at most
/// `size`.
class queue_pool final : public embed::worker_pool {
public:
  queue_pool(caf::actor_config& config, endpoint servers, pool_options options,
             std::function<caf::actor()> spawn_worker)
      : worker_pool(config,
                    {std::move(servers), "queue pool " + options.queue, options.session_timeout,
                     options.stop_timeout},
                    std::move(spawn_worker)),
        pool_(std::move(options)) {}

private:
  /// A message, from its take until the recipe has answered its ack or nack.
  struct delivery {
    std::string message_id;
    std::string receipt;
    std::chrono::steady_clock::time_point started = std::chrono::steady_clock::now();
    bool is_settling = false;  ///< The ack or nack is under way.
    bool is_lost = false;      ///< The receipt is stale, and the worker is being stopped.
    bool is_overdue = false;   ///< The answer timeout has passed, and the worker is being stopped.
  };

  void on_session() override {
    if (!std::exchange(is_extending_, true)) extend_periodically();
    advance();
  }

  // The end of the session returns its messages, so other consumers may have them by now.
  void on_session_end() override {
    is_taking_ = false;
    std::erase_if(deliveries_, [](const auto& entry) { return entry.second.is_settling; });
    for (const auto& [id, held] : deliveries_)
      lose(id);
    advance();
  }

  void on_stop() override { advance(); }

  void advance() {
    if (is_stopping() && deliveries_.empty()) return finish();
    if (is_stopping() || is_taking_ || !session() || deliveries_.size() == pool_.size) return;
    is_taking_ = true;
    const auto free = std::min(pool_.size - deliveries_.size(), max_take);
    call(take{.queue = pool_.queue,
              .max = static_cast<std::uint32_t>(free),
              .visibility = pool_.visibility,
              .release_with_session = true,
              .wait = wait_forever,
              .mount = pool_.mount},
         [this](const call_result<take_result>& taken) {
           const auto take_again = [this] {
             is_taking_ = false;
             advance();
           };
           if (!taken && is_name_too_long(taken.error())) return fail(taken.error());
           if (!taken) return retry(taken.error(), take_again);
           for (const auto& next : taken->messages)
             deliver(next);
           take_again();
         });
  }

  /// Other limits of a take are the server's options, which a reload can raise.
  [[nodiscard]] bool is_name_too_long(const call_error& error) const {
    return error.is(client::fault::limit_exceeded) && error.size == pool_.queue.size();
  }

  void deliver(const queues::message& next) {
    if (is_finishing()) return;  // The close of the session returns the message.
    const auto id = next_id_++;
    deliveries_.emplace(id, delivery{next.id, next.receipt});
    start_job<handled>(id, next,
                       [this, id](const result<handled>& outcome) { settle(id, outcome); });
  }

  void settle(job_id id, const result<handled>& outcome) {
    auto& held = deliveries_.at(id);
    if (held.is_lost) return forget(id);
    held.is_settling = true;
    // After an error, the visibility timeout returns the message.
    const auto settled = [this, id](const auto& answer) {
      if (!answer) warn(answer.error());
      forget(id);
    };
    if (outcome)
      return call(ack{.queue = pool_.queue, .receipt = held.receipt, .mount = pool_.mount},
                  settled);
    const auto reason = held.is_overdue
                            ? "the worker has not answered within the answer_timeout of " +
                                  std::to_string(pool_.answer_timeout->count()) +
                                  " ms; raise that timeout, or make the worker faster"
                            : outcome.error().message;
    sdk::log::warning("queue_worker_failed",
                      {{"queue", pool_.queue},
                       {"message", held.message_id},
                       {"reason", reason},
                       {"do", "if this recurs, check the worker; `troupe queue peek QUEUE --dead` "
                              "lists the dead letters"}});
    call(nack{.queue = pool_.queue,
              .receipt = held.receipt,
              .delay = pool_.retry_delay,
              .reason = reason,
              .mount = pool_.mount},
         settled);
  }

  void forget(job_id id) {
    deliveries_.erase(id);
    advance();
  }

  void lose(job_id id) {
    const auto found = deliveries_.find(id);
    if (found == deliveries_.end() || found->second.is_settling) return;
    found->second.is_lost = true;
    abort_job(id);
  }

  /// One timer serves all deliveries. Each round skips those that are younger than one period.
  void extend_periodically() {
    const auto shortest =
        std::min(pool_.visibility, pool_.answer_timeout.value_or(pool_.visibility));
    after(std::max(shortest / 4, milliseconds{1}), [this, end = next_id_] {
      for (auto& [id, held] : deliveries_) {
        if (id >= end || held.is_settling || held.is_lost) continue;
        extend_visibility(id, held.receipt);
        abort_if_overdue(id, held);
      }
      extend_periodically();
    });
  }

  void abort_if_overdue(job_id id, delivery& held) {
    const auto age =
        std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - held.started);
    if (!pool_.answer_timeout || age < *pool_.answer_timeout) return;
    held.is_overdue = true;
    abort_job(id);
  }

  void extend_visibility(job_id id, const std::string& receipt) {
    call(queues::extend{.queue = pool_.queue,
                        .receipt = receipt,
                        .visibility = pool_.visibility,
                        .mount = pool_.mount},
         [this, id](const call_result<extend_result>& extended) {
           if (extended || !deliveries_.contains(id)) return;
           warn(extended.error());
           if (extended.error().is(client::fault::fenced)) lose(id);
         });
  }

  const pool_options pool_;
  std::map<job_id, delivery> deliveries_;
  job_id next_id_ = 1;
  bool is_taking_ = false;     ///< A take, or the pause after a failed one, is pending.
  bool is_extending_ = false;  ///< The timer of `extend_periodically` runs.
};

}  // namespace

caf::actor spawn_pool(caf::actor_system& system, endpoint servers, pool_options options,
                      std::function<caf::actor()> spawn_worker) {
  if (options.size == 0 || options.visibility <= milliseconds{0} ||
      options.answer_timeout.value_or(milliseconds{1}) <= milliseconds{0})
    throw std::invalid_argument{"troupe: the pool of queue \"" + options.queue +
                                "\" needs a positive size, visibility and answer_timeout"};
  return system.spawn<queue_pool>(std::move(servers), std::move(options), std::move(spawn_worker));
}

}  // namespace troupe::queues
