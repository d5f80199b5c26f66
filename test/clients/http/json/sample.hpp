/// The interface Sample of sample.capnp.
#pragma once

#include <cstddef>
#include <cstdint>

#include <troupe/sdk/recipe_schema.hpp>

namespace troupe::json_tests {

inline constexpr std::uint64_t sample_id = 0xa7c3e91f5b2d8001, ticket_id = 0xa7c3e91f5b2d8002;

const sdk::recipe_schema& sample();

}  // namespace troupe::json_tests

/// Takes the bytes as JSON parameters and as a message of results. Ends the process on a finding.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size);
