/// Lets the patterns take functions that spawn typed actors.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <type_traits>
#include <utility>

#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>

namespace troupe::actor_api {

template <class Function, class... Arguments>
concept typed_factory = !std::is_invocable_r_v<caf::actor, Function&, Arguments...> && requires {
  typename std::remove_cvref_t<std::invoke_result_t<Function&, Arguments...>>::signatures;
};

/// Returns a function that returns the result of `spawn` as a `caf::actor`.
template <class Function>
auto untyped(Function spawn) {
  return [spawn = std::move(spawn)](const auto&... arguments) mutable -> caf::actor {
    return caf::actor_cast<caf::actor>(spawn(arguments...));
  };
}

}  // namespace troupe::actor_api
