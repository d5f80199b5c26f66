/// The contract's check of the handler that receives messages from other recipes.
#pragma once

#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {

/// The world has `full_mount_bytes` as its limit, and has played the samples.
/// @throws std::runtime_error at the first violation.
void check_sample_messages(const recipe_contract& contract, contract_world& world);

}  // namespace troupe::testing
