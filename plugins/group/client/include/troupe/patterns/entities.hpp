/// Entities: one actor for each key, spread over the processes of a group (docs/use/embedding.md).
/// Link `Troupe::entities`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <caf/actor.hpp>
#include <caf/expected.hpp>
#include <caf/fwd.hpp>

#include <troupe/embed/detail/typed_factory.hpp>
#include <troupe/embed/session.hpp>

namespace troupe::groups {

/// Connects the members of one group. `groups::tcp` returns one. `listen` and `connect` may block
/// or throw. Each call of these two has its own thread, so calls can overlap.
class network {
public:
  virtual ~network() = default;
  /// Makes `member` reachable, and returns the address that other members pass to `connect`. After
  /// an error it is called again, and the process joins the group only when it has succeeded.
  virtual caf::expected<std::string> listen(const caf::actor& member) = 0;
  /// Undoes a successful `listen` when the member ends. It must not block or throw.
  virtual void close() noexcept = 0;
  /// Returns the member at `address`. The handle must report its end when the connection is lost.
  virtual caf::expected<caf::actor> connect(const std::string& address) = 0;
};

struct entities_options {
  std::string group = {};
  std::uint32_t partitions = 64;  ///< The group's first member fixes this number.
  /// Unique in the group. Other members pass it to `connect`. Default: that of `network`.
  std::string address = {};
  /// Returns the actor that another member has published. It may block or throw. Each call has its
  /// own thread, so calls can overlap.
  std::function<caf::expected<caf::actor>(const std::string& address)> connect = {};
  milliseconds idle_timeout{120'000};    ///< An entity without requests is then stopped.
  milliseconds request_timeout{30'000};  ///< A request without an answer then fails.
  std::size_t max_buffered = 10'000;     ///< Bounds the requests that wait in this process.
  /// Bounds the time until partitions leave a dead process. Default: that of the endpoint.
  std::optional<milliseconds> session_timeout = {};
  /// An entity that must stop has this time to answer its requests. It is then killed, and its
  /// partition moves even if the actor has not ended.
  milliseconds stop_timeout{10'000};
  std::string mount = {};                         ///< Default: the client finds the recipe.
  std::shared_ptr<groups::network> network = {};  ///< Replaces `connect`, and publishes the actor.
  bool durable = false;                           ///< Troupe keeps each entity's state and alarm.
  /// An entity has at most this many unanswered requests. Others wait outside its mailbox, where
  /// one key can take a tenth of `max_buffered`.
  std::uint32_t max_unanswered = 32;
};

struct entity {
  std::string key;
  std::uint32_t partition = 0;
  std::uint64_t token = 0;  ///< The partition's fencing token. It grows with each handover.
  std::string path;         ///< Names the partition in `znodes::guard{path, token}`.
  std::string state = {};   ///< The bytes that were saved last. Empty for a new key.
  /// Takes `save` and `passivate` from the entity's own actor, and requests to other entities.
  caf::actor runtime = {};
};

/// A durable entity's request to `entity::runtime`. The answer has no value, and comes when the
/// change is committed. An omitted field stays unchanged. A failed save stops the entity,
/// and turns the successful answers that it still gives into the error `entity_failed`.
struct save {
  std::optional<std::string> state = {};  ///< An empty state without an alarm deletes the key.
  std::optional<milliseconds> wake_after = {};  ///< Replaces the one alarm. At most 100 years.
  bool cancel_wake = false;                     ///< Removes the alarm, unless `wake_after` is set.
};

/// The request to an entity whose alarm is due. It repeats with a backoff until the entity answers
/// it without an error, or saves another alarm. It arrives after the actor has worked off its
/// mailbox and its saves, and has answered its previous wake.
struct wake {};

/// An entity's message to `entity::runtime`. The entity gets an exit message when it has answered
/// the requests in its mailbox, and later requests start a new actor.
struct passivate {};

/// Why a request has failed, as in `to_call_error(error).is(entity_error::buffer_full)`.
enum class entity_error : std::uint8_t {
  // No entity has received the request, so it is safe to repeat.
  buffer_full,
  no_owner,
  connect_failed,
  spawn_failed,
  member_stopped,
  // The entity may have handled the request.
  entity_failed,
  member_lost,
  unanswered,
};
std::string_view name_of(entity_error error) noexcept;

/// Whether a full quota has refused a save of the request's entity. The error is then that of the
/// save, which the entity has passed on, or `entity_failed`. Its `path` names the quota.
bool is_over_quota(const call_error& error) noexcept;

/// The same in all releases and on all platforms. `partitions` must be positive.
std::uint32_t partition_of(std::string_view key, std::uint32_t partitions);

/// Makes this process a member of the group, and returns the actor that routes its requests.
/// Without `options.network`, publish that actor at `options.address`.
///
/// The first value of a request is the key, as a `std::string`. The key's entity receives the other
/// values at most once, and its answer is the answer to the request. The member that owns the key
/// calls `spawn_entity` if the key has no actor. That function must not block.
///
/// An exit message stops this member's entities, and then hands its partitions to the others.
/// @throws std::invalid_argument if an option is missing or out of range.
caf::actor spawn_entities(caf::actor_system& system, endpoint servers, entities_options options,
                          std::function<caf::actor(const entity&)> spawn_entity);

/// The same for a function that returns a typed actor.
template <actor_api::typed_factory<const entity&> Function>
caf::actor spawn_entities(caf::actor_system& system, endpoint servers, entities_options options,
                          Function spawn_entity) {
  return spawn_entities(system, std::move(servers), std::move(options),
                        actor_api::untyped(std::move(spawn_entity)));
}

/// Returns an actor that takes the same requests, in a process that hosts no entities. It joins the
/// group with the weight 0, and does not listen. It needs the options `group`, `partitions`, and
/// `network` or `connect`.
/// @throws std::invalid_argument if an option is missing or out of range.
caf::actor spawn_entity_client(caf::actor_system& system, endpoint servers,
                               entities_options options);

}  // namespace troupe::groups

TROUPE_SESSION_MESSAGE(troupe::groups::save);
TROUPE_SESSION_MESSAGE(troupe::groups::wake);
TROUPE_SESSION_MESSAGE(troupe::groups::passivate);
