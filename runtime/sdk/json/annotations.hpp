/// Reads the annotations of schemas/recipe.capnp. The JSON mapping and the generator of request
/// structs share these functions, so that both give a call the same names and shape.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <capnp/schema.h>

namespace troupe::sdk::json {

using schema_field = capnp::StructSchema::Field;

/// Ids from schemas/recipe.capnp.
inline constexpr std::uint64_t call_options_id = 0xf47c283ccc8e8c4b;
inline constexpr std::uint64_t stands_id = 0xf2c0a7d3916b58e4;
inline constexpr std::uint64_t name_id = 0xc81d5e2f7a4b9301;
inline constexpr std::uint64_t inline_id = 0xc81d5e2f7a4b9302;
inline constexpr std::uint64_t enum_id = 0xc81d5e2f7a4b9303;
inline constexpr std::uint64_t error_id = 0xc81d5e2f7a4b9304;
inline constexpr std::uint64_t hidden_id = 0xc81d5e2f7a4b9305;
inline constexpr std::uint64_t needs_session_id = 0xc81d5e2f7a4b9306;
inline constexpr std::uint64_t sessionless_id = 0xc81d5e2f7a4b9307;
inline constexpr std::uint64_t required_id = 0xc81d5e2f7a4b9308;
inline constexpr std::uint64_t timestamp_id = 0xc81d5e2f7a4b9309;
inline constexpr std::uint64_t unique_by_default_id = 0xc81d5e2f7a4b930a;
inline constexpr std::uint64_t audited_id = 0xc81d5e2f7a4b930b;
inline constexpr std::uint64_t zeroes_id = 0xc81d5e2f7a4b9320;
inline constexpr std::uint64_t omission_mark_id = 0xc81d5e2f7a4b9321;
inline constexpr std::uint64_t set_by_task_id = 0xc81d5e2f7a4b9322;
inline constexpr std::uint64_t read_only_id = 0xc81d5e2f7a4b9330;

template <class Proto>
std::optional<capnp::schema::Value::Reader> annotation(Proto proto, std::uint64_t id) {
  for (const auto one : proto.getAnnotations())
    if (one.getId() == id) return one.getValue();
  return std::nullopt;
}

inline bool is_call_options(capnp::Type type) {
  return type.isStruct() && type.asStruct().getProto().getId() == call_options_id;
}

/// `mostAttempts` gives `most_attempts`. A name in snake_case stays as it is.
inline std::string snake_case(std::string_view name) {
  const auto is_upper = [&](std::size_t i) { return name[i] >= 'A' && name[i] <= 'Z'; };
  std::string result;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const bool begins_word =
        is_upper(i) && i > 0 && (!is_upper(i - 1) || (i + 1 < name.size() && !is_upper(i + 1)));
    if (begins_word) result += '_';
    result += is_upper(i) ? static_cast<char>(name[i] - 'A' + 'a') : name[i];
  }
  return result;
}

/// Whether the field is a struct that is marked `$jsonInline`.
inline bool is_inlined(schema_field field) {
  return field.getType().isStruct() && annotation(field.getProto(), inline_id);
}

/// Whether the field is marked `$jsonHidden`.
inline bool is_hidden(schema_field field) {
  return annotation(field.getProto(), hidden_id).has_value();
}

/// Whether the struct is marked `$jsonError`.
inline bool is_error_struct(capnp::StructSchema schema) {
  return annotation(schema.getProto(), error_id).has_value();
}

/// Returns the type of a list's elements, through all levels of nesting.
inline capnp::Type innermost(capnp::Type type) {
  return type.isList() ? innermost(type.asList().getElementType()) : type;
}

}  // namespace troupe::sdk::json
