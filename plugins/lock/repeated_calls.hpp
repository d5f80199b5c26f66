/// Keeps a delayed copy of a call from overwriting what later calls have written.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/sdk/call_record.hpp>

#include "codec/locks_codec.hpp"

namespace locks {

/// Wraps a decision that returns a refusal or nothing. Once it has succeeded, a repetition of the
/// call succeeds without running it. Once a repetition is refused, no other attempt succeeds.
/// `CallOptions` must be the method's first parameter.
template <class Decide>
auto unless_repeated(const troupe::sdk::recipe_call& call, std::string mount, method called,
                     Decide run) {
  const troupe::sdk::recipe_method schema{locks_interface_id(), static_cast<std::uint16_t>(called),
                                          "", 0};
  return [call, mount = std::move(mount), schema,
          run = std::move(run)](troupe::decision_tree& tree) -> std::optional<refusal> {
    troupe::sdk::call_record record{tree, mount, schema, call};
    if (record.recall()) return std::nullopt;
    auto error = run(tree);
    if (!error)
      record.remember(troupe::blob{std::string_view{}});
    else if (error->kind != refusal_kind::no_auth)
      record.remember_no_effect();
    return error;
  };
}

template <class T>
std::optional<refusal> error_of(const answer_or_refusal<T>& result) {
  return result ? std::nullopt : std::optional{result.error()};
}

}  // namespace locks
