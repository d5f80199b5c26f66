/// The vocabulary and the outputs of one member's pure core.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::groups::routing {

using duration = std::chrono::milliseconds;
using request_id = std::uint64_t;    ///< Names a request, a wake or a save. Never zero.
using operation_id = std::uint64_t;  ///< Names a load, a write or a probe. Never zero.
using member_id = std::uint64_t;     ///< A member's incarnation. Zero is no member.
using actor_ref = void*;             ///< Opaque. Valid from `spawn_actor` until `on_actor_end`.

struct limits {
  std::uint32_t partitions;
  std::size_t max_buffered;
  duration idle_timeout, request_timeout, stop_timeout;
  bool is_durable = false;
  std::uint32_t max_unanswered = 0;

  [[nodiscard]] std::size_t max_per_key() const noexcept {
    return std::max<std::size_t>(max_buffered / 10, 1);
  }
};

/// The values of `entity_error`, and two that only members see.
enum class failure : std::uint8_t {
  buffer_full,
  no_owner,
  connect_failed,
  spawn_failed,
  member_stopped,
  entity_failed,
  member_lost,
  unanswered,
  /// This member will never serve the token of the forwarded request, or the wake is obsolete.
  returned,
  /// The request has expired while its running entity was busy. Callers get `no_owner`.
  overloaded,
};

/// Members exchange these numbers, so they never change.
enum class caller_kind : std::uint8_t {
  outside = 0,
  entity = 1,
  draining_entity = 2,  ///< Its partition moves only after this request has ended.
};

/// A forwarded request carries these terms beside its token.
struct forward_terms {
  caller_kind caller = caller_kind::outside;
  duration deadline{0};  ///< On the receiver's clock. Zero if unknown.
};

struct partition_grant {
  std::uint32_t partition = 0;
  std::uint64_t token = 0;

  bool operator==(const partition_grant&) const = default;
};

struct spawn_outcome {
  actor_ref actor = nullptr;
  std::string error = {};  ///< Set if `actor` is null.
  bool answers_probes = true;
};

/// The result of a load or a write.
struct stored_state {
  std::uint64_t version = 0;
  std::uint64_t alarm = 0;  ///< Zero if the key has none.
  std::string bytes = {};   ///< Only from a load.
  std::string error = {};   ///< Empty after a success.
};

/// No output may call the core.
class effects {
public:
  virtual ~effects() = default;
  virtual spawn_outcome spawn_actor(const std::string& key, partition_grant grant,
                                    std::string state) = 0;
  virtual void stop_actor(actor_ref actor, bool kills) = 0;
  virtual void deliver(request_id id, actor_ref actor) = 0;
  /// Puts a probe into the mailbox. The actor answers it in turn, and its handlers never see it.
  virtual void probe_mailbox(operation_id operation, const std::string& key, actor_ref actor) = 0;
  virtual void forward(request_id id, member_id owner, std::uint64_t token,
                       forward_terms terms) = 0;
  virtual void reject(request_id id, failure reason, const std::string& detail) = 0;

  virtual void connect(member_id peer, const std::string& address) = 0;
  /// Asks a connected member for its clock.
  virtual void probe(member_id peer) = 0;
  virtual void release_partition(partition_grant grant) = 0;

  virtual void load(operation_id operation, const std::string& key, std::uint64_t token) = 0;
  /// Writes the changes of `save`. Without one, it ends the key's alarm.
  virtual void write(operation_id operation, const std::string& key, std::uint64_t token,
                     std::uint64_t version, std::optional<request_id> save) = 0;
  /// `error` is empty if the save is committed.
  virtual void finish_save(request_id save, const std::string& error) = 0;
  virtual void take_alarms(const std::vector<partition_grant>& grants) = 0;
};

/// What all parts of the core share.
struct environment {
  const limits options;
  effects& out;
  duration now{0};
};

}  // namespace troupe::groups::routing
