/// The results of the interface `DetachedCalls` (schemas/recipe.capnp), as flat messages.
#pragma once

#include <cstdint>

#include <troupe/base/blob.hpp>
#include <troupe/roles/recipe.hpp>

namespace troupe::rpc::codec {

/// The ordinals of its methods.
inline constexpr std::uint16_t detached_describe = 0;
inline constexpr std::uint16_t detached_invoke = 1;

/// Returns the results of `describe`.
blob description_of(const role::recipe::mounted& recipe);

/// Returns the results of `invoke` for the results of the method that it called.
blob wrapped_results(const blob& results);

}  // namespace troupe::rpc::codec
