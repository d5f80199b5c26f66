/// Reads the one field of a transaction that storage needs.
#pragma once

#include <optional>
#include <string_view>

#include <troupe/base/time.hpp>

namespace troupe::storage {

/// Returns nothing if `body` is not an encoded transaction (schemas/txn.capnp).
std::optional<wall_time> time_of_transaction(std::string_view body);

}  // namespace troupe::storage
