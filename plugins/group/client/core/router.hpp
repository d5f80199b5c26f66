/// Decides where one member's requests go, and when its entities start and stop.
///
/// Only the member that took a request from its caller forwards it. The receiver delivers it or
/// returns it, and a returned request waits for a greater token. So no request can circle.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::groups::routing {

using duration = std::chrono::milliseconds;
using request_id = std::uint64_t;
using member_id = std::uint64_t;  ///< A member's incarnation. Zero is no member.
using actor_ref = void*;          ///< Opaque. Valid from `spawn` until `on_actor_end`.

/// A stored format (docs/internals/formats.md): members that disagree give a key two owners.
[[nodiscard]] std::uint64_t key_hash(std::string_view key) noexcept;

/// The values of `entity_error`, and one that only members see.
enum class failure : std::uint8_t {
  buffer_full,
  no_owner,
  connect_failed,
  spawn_failed,
  member_stopped,
  entity_failed,
  member_lost,
  unanswered,
  returned,  ///< This member will never serve the token of the forwarded request.
};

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
};

struct spawn_outcome {
  actor_ref actor = nullptr;
  std::string error = {};  ///< Set if `actor` is null.
};

/// The router's outputs. They must not call the router.
class effects {
public:
  virtual ~effects() = default;
  virtual spawn_outcome spawn_actor(const std::string& key, std::uint32_t partition,
                                    std::uint64_t token) = 0;
  virtual void stop_actor(actor_ref actor, bool kills) = 0;
  virtual void deliver(request_id id, actor_ref actor) = 0;
  virtual void forward(request_id id, member_id owner, std::uint64_t token) = 0;
  virtual void reject(request_id id, failure reason, const std::string& detail) = 0;
  virtual void connect(member_id peer, const std::string& address) = 0;
  virtual void release_partition(std::uint32_t partition, std::uint64_t token) = 0;
};

/// Each request ends exactly once: through `on_answer`, or with the effect `reject`.
class router {
public:
  struct limits {
    std::uint32_t partitions;
    std::size_t max_buffered;
    duration idle_timeout, request_timeout, stop_timeout;
  };

  router(const limits& options, effects& out);

  /// Precedes each event.
  void set_time(duration now) noexcept { now_ = now; }
  void on_tick();

  /// Ids must grow. `token` is zero, unless another member has forwarded the request.
  void on_request(request_id id, std::string key, std::uint64_t token);
  void on_answer(request_id id);
  void on_returned(request_id id);
  void on_actor_end(actor_ref actor, const std::string& reason);

  void on_group(const group_state& group);
  void on_membership_lost();
  /// Stops all entities, and refuses further requests. Leave the group once `is_drained`.
  void stop();

  /// These three ignore a member that has departed. The first then returns false.
  bool on_connected(member_id peer);
  void on_connect_failed(member_id peer, const std::string& reason);
  void on_disconnected(member_id peer);

  [[nodiscard]] bool is_drained() const noexcept { return actors_.empty() && requests_.empty(); }

private:
  enum class entity_phase : std::uint8_t {
    running,   ///< Only this phase takes requests.
    draining,  ///< It gets an exit message when it has answered its requests.
    exiting,
    killed,
  };
  struct entity_state {
    actor_ref actor = nullptr;
    duration since{0};  ///< Of the last use while it runs, and afterwards of the decision to stop.
    std::uint32_t unanswered = 0;
    entity_phase phase = entity_phase::running;
  };
  using entity_map = std::unordered_map<std::string, entity_state>;

  enum class partition_phase : std::uint8_t {
    vacant,    ///< It has no entity here.
    serving,   ///< This member owns it under `used_token`.
    stopping,  ///< No entity runs, but some have not ended.
  };
  struct partition_state {
    ownership grant;  ///< Keeps its last token while there is no owner.
    partition_phase phase = partition_phase::vacant;
    std::uint64_t used_token = 0;  ///< A token is served at most once.
    std::uint64_t released_token = 0;
    entity_map entities;
    std::set<request_id> buffer;
    duration next_sweep{0};
  };

  enum class link_phase : std::uint8_t { closed, connecting, open, failed };
  struct link {
    std::string address;
    link_phase phase = link_phase::closed;
    duration retry_at{0};  ///< When a failed link counts as closed again.
  };

  /// At most one of `actor` and `peer` is set. With neither, the request is buffered.
  struct request_state {
    std::string key;
    std::uint32_t partition = 0;
    std::uint64_t token = 0;  ///< Under which it was last forwarded.
    bool is_from_peer = false;
    duration deadline{0};
    actor_ref actor = nullptr;
    member_id peer = 0;
  };

  [[nodiscard]] std::uint32_t partition_for(std::string_view key) const noexcept;
  void dispatch_or_buffer(request_id id);
  /// These three return false if the request must wait.
  bool dispatch(request_id id);
  bool deliver(request_id id, request_state& request);
  bool forward(request_id id, request_state& request);
  void flush(partition_state& partition);
  void flush_owned_by(member_id peer);
  void forget(request_id id);
  void reject(request_id id, failure reason, const std::string& detail = {});
  template <class Predicate>
  void reject_if(Predicate matches, failure reason, const std::string& detail);

  /// Moves the partition's phase towards its grant.
  void reconcile(std::uint32_t number);
  void reconcile_all();
  void begin_stop(entity_state& entity, bool may_drain);
  void send_exit(entity_state& entity);
  void sweep(partition_state& partition);

  const limits limits_;
  effects& out_;
  duration now_{0};
  member_id self_ = 0;  ///< Zero between two memberships.
  bool is_stopping_ = false;
  std::vector<partition_state> partitions_;
  std::unordered_map<actor_ref, entity_map::value_type*> actors_;
  std::map<member_id, link> links_;
  std::map<request_id, request_state> requests_;  ///< Also in the order of their deadlines.
  std::size_t buffered_ = 0;
};

}  // namespace troupe::groups::routing
