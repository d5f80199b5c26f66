/// The contract's check of a recipe across restores.
#pragma once

#include <string>

#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {

/// Keeps the running sample's name in `method`. Throws std::runtime_error at the first violation.
void check_restores(const recipe_contract& contract, contract_world& world, std::string& method);

}  // namespace troupe::testing
