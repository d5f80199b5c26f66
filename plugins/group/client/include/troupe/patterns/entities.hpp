/// Entities: one actor for each key, spread over the processes of a group (docs/use/entities.md).
/// Link `Troupe::entities`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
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

struct entities_options {
  std::string group = {};
  std::uint32_t partitions = 64;  ///< The group's first member fixes this number.
  std::string address = {};       ///< Unique in the group. Other members pass it to `connect`.
  /// Returns the actor that another member has published. It may block or throw. Each call has its
  /// own thread, so calls can overlap.
  std::function<caf::expected<caf::actor>(const std::string& address)> connect = {};
  milliseconds idle_timeout{120'000};    ///< An entity without requests is then stopped.
  milliseconds request_timeout{30'000};  ///< A request without an answer then fails.
  std::size_t max_buffered = 10'000;     ///< Bounds the requests that wait in this process.
  /// Bounds the time until partitions leave a dead process. Default: that of the endpoint.
  std::optional<milliseconds> session_timeout = {};
  /// An entity that must stop has half of this time to answer its requests. It then gets an exit
  /// message, and is killed after the other half.
  milliseconds stop_timeout{10'000};
  std::string mount = {};  ///< Default: the client finds the recipe.
};

struct entity {
  std::string key;
  std::uint32_t partition = 0;
  std::uint64_t token = 0;  ///< The partition's fencing token. It grows with each handover.
  std::string path;         ///< Names the partition in `znodes::guard{path, token}`.
};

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

/// The same in all releases and on all platforms. `partitions` must be positive.
std::uint32_t partition_of(std::string_view key, std::uint32_t partitions);

/// Makes this process a member of the group, and returns the actor that routes its requests.
/// Publish that actor at `options.address`.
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

}  // namespace troupe::groups
