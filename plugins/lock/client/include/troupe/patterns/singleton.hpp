/// A cluster singleton: an actor that runs in one of many processes (docs/use/cpp-client.md).
/// Link `Troupe::singleton`.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <caf/actor.hpp>
#include <caf/fwd.hpp>

#include <troupe/embed/detail/typed_factory.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/recipes/lock.hpp>

namespace troupe::locks {

struct singleton_options {
  std::string path = {};  ///< Of the election. All processes of one singleton use the same.
  std::string data = {};  ///< What `observe` returns while this process leads, such as an address.
  /// Bounds the time until the singleton leaves a dead process. Default: that of the endpoint.
  std::optional<milliseconds> session_timeout = {};
  milliseconds stop_timeout{
      10'000};             ///< An instance that outlasts its exit message is then killed.
  std::string mount = {};  ///< Default: the client finds the recipe.
};

/// The time for which one instance leads.
struct term {
  std::string path;
  std::uint64_t token = 0;  ///< The fencing token. It is greater than that of every earlier term.
  /// The session that leads. It ends with the term, and its watch events go to the instance.
  caf::actor session;
};

/// Makes this process a candidate, and returns the actor that supervises its candidacy.
///
/// At the start of each of its terms, the supervisor calls `spawn_instance`. The instance gets an
/// exit message when the term is lost or revoked. When the instance ends, the term ends, and the
/// process joins the end of the line of candidates. An exit message to the supervisor stops the
/// instance, and only then lets the next candidate lead.
caf::actor spawn_singleton(caf::actor_system& system, endpoint servers, singleton_options options,
                           std::function<caf::actor(const term&)> spawn_instance);

/// The same for a function that returns a typed actor.
template <actor_api::typed_factory<const term&> Function>
caf::actor spawn_singleton(caf::actor_system& system, endpoint servers, singleton_options options,
                           Function spawn_instance) {
  return spawn_singleton(system, std::move(servers), std::move(options),
                         actor_api::untyped(std::move(spawn_instance)));
}

}  // namespace troupe::locks
