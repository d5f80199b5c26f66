/// The entities of one member: their states, their actors, and the requests that wait for them.
#pragma once

#include <memory>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "killed_actors.hpp"
#include "request_table.hpp"
#include "save_queue.hpp"
#include "wake_gate.hpp"

namespace troupe::groups::routing {

class entity_host {
public:
  entity_host(environment& shared, request_table& requests);

  [[nodiscard]] std::uint32_t partition_for(std::string_view key) const noexcept;
  /// Unset unless the actor is an entity.
  [[nodiscard]] std::optional<std::uint32_t> partition_of(actor_ref actor) const;

  /// The partition must be empty.
  void open(partition_grant grant);
  /// Stops each entity as soon as it is idle, with deadlines that count from `since`. Returns the
  /// waiting requests, apart from entities' calls, which the partition still takes.
  [[nodiscard]] std::vector<request_id> drain(std::uint32_t partition, duration since);
  /// Sends all entities an exit message, fails their saves, and returns all waiting requests.
  [[nodiscard]] std::vector<request_id> close(std::uint32_t partition);
  /// Kills the actors of a closed partition, which then are no entities any longer.
  void abandon(std::uint32_t partition);

  /// Takes a request for a partition that is open or drains.
  void admit(request_id id);
  /// Returns false if it has rejected the request, because a save of the actor has failed.
  [[nodiscard]] bool on_answer(request_id id, bool is_success);
  /// The answer to a request that has expired.
  void on_late_answer(request_id id, bool is_success);
  void expire(request_id id);
  void on_tick();

  void on_actor_end(actor_ref actor, const std::string& reason);
  void on_passivate(actor_ref actor);
  void on_save(request_id id, actor_ref actor, bool changes_alarm);
  void on_mailbox_probed(operation_id operation, const std::string& key);
  void on_loaded(operation_id operation, const std::string& key, stored_state loaded);
  void on_written(operation_id operation, const std::string& key, const stored_state& written);

  [[nodiscard]] bool is_empty() const noexcept { return keys_ == 0; }
  [[nodiscard]] bool is_empty(std::uint32_t partition) const {
    return partitions_[partition].entities.empty();
  }
  [[nodiscard]] std::size_t actor_count() const noexcept { return actors_.size(); }
  [[nodiscard]] const killed_actors& killed() const noexcept { return killed_; }

private:
  enum class entity_phase : std::uint8_t {
    absent,    ///< It has no actor. Saves of the last one are in flight.
    loading,   ///< It has no actor, and requests wait.
    running,   ///< Only this phase takes all requests.
    draining,  ///< It gets an exit message when its requests, wake and saves have ended.
    exiting,
    killed,
  };
  /// The order in which waiting requests are handed over. At most one wake waits.
  enum class rank : std::uint8_t { wake, call, outside };
  /// What only a durable entity or one with waiting requests needs.
  struct entity_details {
    std::set<std::pair<rank, request_id>> waiting;
    save_queue saves;
    wake_gate wakes;                 ///< Of the current actor.
    operation_id operation = 0;      ///< The load or the write in flight.
    bool has_unsaved_state = false;  ///< A save of the current actor has failed.
  };
  struct entity_state {
    actor_ref actor = nullptr;
    duration since{0};  ///< Of the last use while it runs, and afterwards of the decision to stop.
    std::uint32_t unanswered = 0;
    std::uint32_t overdue = 0;  ///< Its entries in `overdue_`.
    entity_phase phase = entity_phase::absent;
    std::unique_ptr<entity_details> details = {};

    [[nodiscard]] bool has_waiting() const { return details && !details->waiting.empty(); }
    [[nodiscard]] bool is_saving() const { return details && !details->saves.is_empty(); }
    [[nodiscard]] bool is_waking() const { return details && details->wakes.running(); }
    /// Whether an exit message would interrupt work of the actor.
    [[nodiscard]] bool is_busy(duration now) const {
      return unanswered > 0 || is_saving() ||
             (is_waking() && now < details->wakes.running()->limit);
    }
  };
  using entity_map = std::unordered_map<std::string, entity_state>;
  using entry = entity_map::value_type;
  struct partition_state {
    partition_grant grant;
    std::optional<duration> draining_since;
    entity_map entities;
    duration next_sweep{0};
  };

  [[nodiscard]] static rank rank_of(const request& waiting) noexcept;
  [[nodiscard]] entry* find_awaiting(operation_id operation, const std::string& key);
  [[nodiscard]] bool takes(const partition_state& partition, const entity_state& entity,
                           const request& next) const;
  void deliver(request_id id, request& next, entity_state& entity);
  void hand_over(const partition_state& partition, entry& target);
  /// Drops a waiting wake of another alarm. Returns false if the entity has this one already.
  bool make_way_for_wake(entity_state& entity, std::uint64_t alarm);
  /// Takes the next step for the waiting wake. Returns true if other requests must wait behind it.
  bool advance_wake(const partition_state& partition, entry& target, request_id id);
  /// Does nothing unless `id` is the running wake.
  static void end_wake(entity_state& entity, request_id id, bool is_success);
  /// Removes a request from the entity's queue or count.
  void withdraw(entity_state& entity, request_id id);
  void reject_waiting(entity_state& entity, const std::string& detail);
  void reject_delivered(entry& target, const std::string& detail);
  std::vector<request_id> recall(partition_state& partition, bool with_calls);

  /// Takes each step that the entity can take now. It may erase the entity.
  void advance(entry& target);
  void advance_all(partition_state& partition);
  void spawn(partition_state& partition, entry& target, std::string state);
  void write_next(const partition_state& partition, entry& target);
  void fail_saves(entity_state& entity, const std::string& reason);
  void begin_stop(partition_state& partition, entity_state& entity, duration since);
  void send_exit(partition_state& partition, entity_state& entity);
  void kill(entry& target);
  void sweep(partition_state& partition);

  environment& shared_;
  request_table& requests_;
  std::vector<partition_state> partitions_;
  std::size_t keys_ = 0;
  std::unordered_map<actor_ref, entry*> actors_;
  /// The expired requests that may still be in a mailbox. They count against its bound.
  std::map<request_id, actor_ref> overdue_;
  killed_actors killed_;
  operation_id last_operation_ = 0;
};

}  // namespace troupe::groups::routing
