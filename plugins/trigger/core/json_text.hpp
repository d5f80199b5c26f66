/// Reads and writes JSON without throwing on bad data.
#pragma once

#include <string>

#include <nlohmann/json.hpp>

namespace triggers {

/// Returns an empty text unless `object` is an object with a string under `key`.
inline std::string text_field(const nlohmann::json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string{};
}

/// Replaces bytes that are not UTF-8.
inline std::string json_text(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace triggers
