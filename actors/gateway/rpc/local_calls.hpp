/// The recipe calls of actors in this process.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include <troupe/roles/recipe.hpp>

#include "actors/gateway/rpc/recipe_desk.hpp"

namespace troupe::rpc {

/// Passes `invoke` to the recipe desk, and finds a call again by its caller's number.
class local_calls {
public:
  /// `recipes` must be closed before this object is destroyed.
  explicit local_calls(recipe_desk& recipes) : recipes_(recipes) {}

  void on(role::recipe::invoke& message);
  /// The call gets no answer. Its session keeps anything that a detached call has acquired.
  void on(const role::recipe::cancel& message);

private:
  class reply_sink;
  /// The caller, which the call's sink keeps alive, and the caller's number for the call.
  using call_key = std::pair<const void*, std::uint64_t>;

  recipe_desk& recipes_;
  std::map<call_key, std::uint64_t> desk_numbers_;  ///< Of the unanswered calls.
};

}  // namespace troupe::rpc
