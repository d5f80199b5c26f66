/// Includes valijson's adapter for nlohmann's JSON, in a way that GCC 16's library accepts.
#pragma once

#include <nlohmann/json.hpp>

namespace valijson::adapters {
/// Identifies the types of this namespace through argument-dependent lookup. They cannot be
/// declared here, because some are classes in Debian 12's version and templates in Debian 13's.
void accept_adapter_type(const void* value);
}  // namespace valijson::adapters

// std::optional asks whether the adapter's arrays and objects convert to JSON. The default
// serializer would answer by calling their begin(), whose result is still an incomplete type.
template <class Type>
  requires requires(const Type* value) { accept_adapter_type(value); }
struct nlohmann::adl_serializer<Type, void> {};

#include <valijson/adapters/nlohmann_json_adapter.hpp>
