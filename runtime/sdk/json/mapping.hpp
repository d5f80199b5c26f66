/// The translations between JSON and the messages of a method, and their descriptions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/sdk/json/shapes.hpp"

namespace troupe::sdk::json {

// from_json.cpp
result<encoded_params, json_error> encode_params(const method_shape& method, std::string_view text,
                                                 std::uint64_t request_id, bool is_retry,
                                                 std::string_view calling_job);
/// Returns the text in quotes, shortened and with only printable ASCII.
std::string quoted_excerpt(std::string_view text);
/// Returns "did you mean ...?" or the list of all `known` names.
std::string suggestion(std::string_view wrong, const std::vector<std::string>& known);

// to_json.cpp
result<std::string, json_error> decode_results(const method_shape& method, std::string_view bytes);

// descriptions.cpp
/// Returns the methods with their `params` and `results`.
std::vector<json_method> described_methods(const schema_shapes& shapes);
std::string methods_document(const std::vector<json_method>& methods);
std::string openapi_document(const schema_shapes& shapes, const std::string& component);

}  // namespace troupe::sdk::json
