/// The contract's checks of several calls that wait side by side.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/sdk/recipe_schema.hpp>
#include <troupe/testing/recipe_contract.hpp>

namespace troupe::testing {

/// Lets several calls of each sample that `waits` stand at two followers, changes the leader, and
/// plays the later samples. Returns lines as `contract_violations` does.
[[nodiscard]] std::vector<std::string> waiting_order_violations(const recipe_contract& contract,
                                                                const sdk::recipe_schema& schema,
                                                                std::uint64_t seed);

}  // namespace troupe::testing
