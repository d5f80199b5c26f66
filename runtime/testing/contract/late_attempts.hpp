/// The contract's check that no attempt acts once its repetition has been answered.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/testing/recipe_contract.hpp>

namespace troupe::testing {

/// Sends the repetition of each write while the mount lacks the write's object, and while the mount
/// is full. The first attempt arrives when it could succeed. Returns one line for each violation.
[[nodiscard]] std::vector<std::string> late_attempt_violations(const recipe_contract& contract,
                                                               std::uint64_t seed);

}  // namespace troupe::testing
