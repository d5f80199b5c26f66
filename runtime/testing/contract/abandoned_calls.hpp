/// The checks of the recipe contract in which the attempts of one call overlap.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/sdk/recipe_schema.hpp>
#include <troupe/testing/recipe_contract.hpp>

namespace troupe::testing {

/// Runs the samples over the HTTP and the native port. The result is as of `contract_violations`.
[[nodiscard]] std::vector<std::string> abandoned_call_violations(const recipe_contract& contract,
                                                                 const sdk::recipe_schema& schema,
                                                                 std::uint64_t seed);

}  // namespace troupe::testing
