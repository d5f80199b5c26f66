/// The protocol for stored messages between the actor of `groups::stateful` and its member.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <caf/message.hpp>

#include <troupe/patterns/entities.hpp>
#include <troupe/recipes/group.hpp>

namespace troupe::groups {

/// The request to handle a stored message. The actor's save must remove the message.
struct stored_message {
  std::uint64_t id = 0;
  std::string sender;
  caf::message content;
};

/// The effects of a save, apart from the state and the alarm.
struct save_extras {
  std::uint64_t handled = 0;  ///< The id of the message to remove, or zero.
  std::vector<outgoing_message> messages = {};
  std::vector<recipe_write> writes = {};

  [[nodiscard]] bool is_empty() const noexcept {
    return handled == 0 && messages.empty() && writes.empty();
  }
};

/// Takes the place of a `save` that has extras.
struct extended_save {
  save changes;
  save_extras extras;
};

/// As `spawn_entities`, for actors that take a `stored_message`.
caf::actor spawn_stateful_member(caf::actor_system& system, endpoint servers,
                                 entities_options options,
                                 std::function<caf::actor(const entity&)> spawn_entity);

}  // namespace troupe::groups

TROUPE_SESSION_MESSAGE(troupe::groups::stored_message);
TROUPE_SESSION_MESSAGE(troupe::groups::extended_save);
