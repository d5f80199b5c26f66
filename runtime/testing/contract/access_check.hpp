/// Runs the samples of a contract with access control, and then the later work that they cause.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/testing/recipe_contract.hpp>

#include "runtime/testing/contract/contract_log.hpp"

namespace troupe::testing {

[[nodiscard]] std::vector<std::string>
access_violations(const recipe_contract& contract, std::uint64_t seed, const contract_log& log);

}  // namespace troupe::testing
