/// Includes valijson's adapter for nlohmann's JSON, in a way that GCC 16's library accepts.
#pragma once

#include <nlohmann/json.hpp>

namespace valijson::adapters {
class NlohmannJsonArray;
class NlohmannJsonObject;
}  // namespace valijson::adapters

// std::optional asks whether these convert to JSON. The default serializer would answer by calling
// their begin(), whose result is still an incomplete type at that point.
template <>
struct nlohmann::adl_serializer<valijson::adapters::NlohmannJsonArray> {};
template <>
struct nlohmann::adl_serializer<valijson::adapters::NlohmannJsonObject> {};

#include <valijson/adapters/nlohmann_json_adapter.hpp>
