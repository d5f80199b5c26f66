/// The contract's check that no handler can fill a mount beyond its limit.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {

/// The `max_mount_bytes` of the worlds that these checks fill.
inline constexpr std::size_t full_mount_bytes = std::size_t{64} << 10U;

/// Fills the mount, and repeats `action` with a new number each time.
/// @throws std::runtime_error if each of many repetitions adds a znode. It begins with `subject`.
void require_bounded_growth(contract_world& world, const std::string& subject,
                            const std::function<void(const std::string& number)>& action);

/// Applies `require_bounded_growth` to the call. With `tries_new_names`, it also gives each string
/// among the parameters ever new values, and so reaches the code that creates an object.
void check_call_growth(contract_world& world, const sample_call& sample, bool tries_new_names);

}  // namespace troupe::testing
