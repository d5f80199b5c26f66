/// A pool of actors that consumes a queue (docs/use/cpp-client.md). Link `Troupe::queue_pool`.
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
#include <troupe/recipes/queue.hpp>

namespace troupe::queues {

/// As `retry_delay`: a failed message waits twice as long each time, from 1 s up to 5 minutes.
inline constexpr milliseconds exponential_backoff{-1};

struct pool_options {
  std::string queue = {};
  /// The visibility timeout. The pool extends it for as long as it holds the message.
  milliseconds visibility{30'000};
  /// The delay before a failed message is delivered again.
  milliseconds retry_delay = exponential_backoff;
  /// Bounds the time for which a dead process keeps its messages. Default: that of the endpoint.
  std::optional<milliseconds> session_timeout = {};
  milliseconds stop_timeout{30'000};  ///< Workers that outlast a request to stop are then killed.
  std::string mount = {};             ///< Default: the client finds the recipe.
  /// A worker that has not answered after this time is stopped, and its message fails.
  std::optional<milliseconds> answer_timeout = {};
  std::uint32_t concurrency = 1;  ///< The maximum number of workers.
  std::uint32_t prefetch = 0;     ///< How many further messages the pool takes ahead.
};

/// A worker's answer to a `queues::message`. The pool then acknowledges the message.
struct handled {};

/// Starts consuming, and returns the pool's actor.
///
/// The pool sends each message to a free worker as a request. If the worker answers with an error
/// or ends, the message returns to the queue. A worker gets an exit message if its delivery is
/// lost. An exit message to the pool lets the workers finish, and returns the prefetched messages.
///
/// @param spawn_worker is called whenever a message needs a worker and none is idle.
/// @throws std::invalid_argument if `concurrency`, `visibility` or `answer_timeout` is not
/// positive.
caf::actor spawn_pool(caf::actor_system& system, endpoint servers, pool_options options,
                      std::function<caf::actor()> spawn_worker);

/// The same for a function that returns a typed actor.
template <actor_api::typed_factory Function>
caf::actor spawn_pool(caf::actor_system& system, endpoint servers, pool_options options,
                      Function spawn_worker) {
  return spawn_pool(system, std::move(servers), std::move(options),
                    actor_api::untyped(std::move(spawn_worker)));
}

}  // namespace troupe::queues

TROUPE_SESSION_MESSAGE(troupe::queues::message);
TROUPE_SESSION_MESSAGE(troupe::queues::handled);
