/// Decides where one member's requests go, and when its partitions start and stop.
///
/// Only the member that took a request from its caller forwards it. The receiver delivers it or
/// returns it, and a returned request waits for a greater token. So no request can circle.
#pragma once

#include <map>
#include <set>

#include "alarm_schedule.hpp"
#include "entity_host.hpp"
#include "link_table.hpp"
#include "request_table.hpp"

namespace troupe::groups::routing {

struct ownership {
  member_id owner = 0;
  std::uint64_t token = 0;
  bool is_revoked = false;
};

/// The group at one point of the log.
struct group_state {
  member_id self = 0;
  std::map<member_id, std::string> addresses;
  std::vector<ownership> partitions;
  bool has_successor = false;  ///< Another member hosts entities, and is not leaving.
};

/// Each request ends exactly once: through `on_answer`, or with the effect `reject`. Each save ends
/// with the effect `finish_save`. The ids of requests and wakes must grow.
class router {
public:
  router(const limits& options, effects& out);

  /// Precedes each event.
  void set_time(duration now) noexcept { shared_.now = now; }
  void on_tick();

  /// `sender` may be null, or any actor.
  void on_request(request_id id, std::string key, actor_ref sender);
  void on_forwarded(request_id id, std::string key, std::uint64_t token, forward_terms terms);
  /// Returns false if the request has ended with `reject` instead of this answer.
  [[nodiscard]] bool on_answer(request_id id, bool is_success);
  /// An answer to a request that has ended already.
  void on_late_answer(request_id id, bool is_success) { host_.on_late_answer(id, is_success); }
  void on_returned(request_id id);

  /// False for an actor that has not stopped in time, once its partition has moved on.
  [[nodiscard]] bool is_entity(actor_ref actor) const {
    return host_.partition_of(actor).has_value();
  }
  void on_actor_end(actor_ref actor, const std::string& reason);
  /// These two need an entity.
  void on_passivate(actor_ref actor) { host_.on_passivate(actor); }
  void on_save(request_id id, actor_ref actor, bool changes_alarm) {
    host_.on_save(id, actor, changes_alarm);
  }
  void on_mailbox_probed(operation_id operation, const std::string& key) {
    host_.on_mailbox_probed(operation, key);
  }
  void on_loaded(operation_id operation, const std::string& key, stored_state loaded);
  /// `wake_after` is that of the save, whatever its outcome.
  void on_written(operation_id operation, const std::string& key, const stored_state& written,
                  std::optional<duration> wake_after);
  /// Makes `id` a wake request for an alarm that `take_alarms` has returned.
  void on_alarm(request_id id, std::string key, std::uint64_t alarm);
  /// Makes `id` a request for a stored message. Like a peer's request, it is never forwarded.
  void on_message(request_id id, std::string key) { on_forwarded(id, std::move(key), 0, {}); }
  /// Ends a `take_alarms`. No other alarm is due within `pause`.
  void on_alarms_taken(std::optional<duration> pause);

  void on_group(const group_state& group);
  /// No load, write or `take_alarms` that is in flight needs an answer afterwards.
  void on_membership_lost();
  /// Refuses new requests from outside, and waits for the revocation of this member's partitions.
  void stop();
  /// Follows `stop` if no revocation will come. All partitions drain together, and none is
  /// released.
  void stop_alone();

  /// These ignore a member that has departed. The first then returns false.
  bool on_connected(member_id peer) { return links_.on_connected(peer); }
  void on_connect_failed(member_id peer, const std::string& reason) {
    links_.on_failed(peer, reason);
  }
  void on_disconnected(member_id peer);
  void on_probe_answer(member_id peer, duration clock);
  /// The peer serves no further request.
  void on_farewell(member_id peer) { links_.on_farewell(peer); }

  [[nodiscard]] bool is_drained() const noexcept {
    return host_.is_empty() && requests_.is_empty();
  }
  [[nodiscard]] bool needs_ticks() const;
  /// The partitions whose alarms and messages this member takes.
  [[nodiscard]] std::vector<partition_grant> served_grants() const;
  [[nodiscard]] std::size_t entity_count() const noexcept { return host_.actor_count(); }
  [[nodiscard]] std::vector<member_id> unreachable() const { return links_.unreachable(); }
  [[nodiscard]] std::vector<std::string> stuck_keys() const {
    return host_.killed().stuck_keys(shared_.now);
  }
  [[nodiscard]] bool has_ever_killed() const noexcept { return host_.killed().was_used(); }
  /// Whether a killed actor has neither ended nor become stuck yet.
  [[nodiscard]] bool has_dying_actor() const { return host_.killed().has_dying(shared_.now); }

private:
  enum class partition_phase : std::uint8_t {
    vacant,    ///< It has no entity here.
    serving,   ///< This member owns it under `used_token`.
    draining,  ///< The same, but it serves only entities' calls, until its last entity has ended.
    closed,    ///< It serves nothing, but some actors have not ended.
  };
  struct partition_state {
    ownership grant;  ///< Keeps its last token while there is no owner.
    partition_phase phase = partition_phase::vacant;
    std::uint64_t used_token = 0;  ///< A token is served at most once.
    std::uint64_t released_token = 0;
    std::set<request_id> buffer;
    duration since{0};  ///< When it has stopped serving.
    /// Calls from partitions that stay could keep a draining one busy for ever, but it may also
    /// wait for one of them. So it holds and takes them in turns: even turns hold, ever longer.
    std::uint32_t turn = 0;
    duration turn_end{0};
  };

  void add(request_id id, request added);
  void dispatch(request_id id);
  /// These two return false if the request must wait.
  bool try_dispatch(request_id id, request& next);
  bool forward(request_id id, request& next);
  void admit_held_calls(partition_state& partition, const std::string& key);
  void flush(partition_state& partition);
  void flush_owned_by(member_id peer);
  void expire(request_id id);
  void reject_buffered(request_id id, failure reason, const std::string& detail = {});
  void reject_forwarded(member_id peer, const std::string& address);

  /// Moves the partition's phase towards its grant.
  void reconcile(std::uint32_t number);
  void reconcile_all();
  /// Follows each event that can end a partition's last entity.
  void settle(std::uint32_t number);
  void begin_drain(std::uint32_t number);
  void close(std::uint32_t number);
  void take_back(partition_state& partition, const std::vector<request_id>& recalled);
  void check_deadlines(std::uint32_t number);
  void check_stop();
  void take_due_alarms();

  environment shared_;
  request_table requests_{shared_};
  link_table links_{shared_};
  entity_host host_{shared_, requests_};
  alarm_schedule alarms_;
  std::vector<partition_state> partitions_;
  member_id self_ = 0;  ///< Zero between two memberships.
  bool has_successor_ = false;
  std::optional<duration> stopping_since_;
  bool is_alone_ = false;  ///< See `stop_alone`.
};

}  // namespace troupe::groups::routing
