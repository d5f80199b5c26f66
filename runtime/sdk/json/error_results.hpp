/// Turns a recipe's own error code into the results of a method.
#pragma once

#include <capnp/schema.h>

#include <troupe/base/blob.hpp>
#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::json {

/// Returns a message of type `results` in which only a `$jsonError` struct is set, with the
/// refusal's code and message. Empty if no such struct there has the code's type as its first enum.
blob error_results(capnp::StructSchema results, const coded_refusal& refusal);

}  // namespace troupe::sdk::json
