/// The vocabulary of JSON Schema draft 7.
#pragma once

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string_view>

namespace configuration {

inline bool is_among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

/// The keywords that can make a value invalid.
// clang-format off
inline constexpr auto assertion_keywords = std::to_array<std::string_view>({
    "$ref", "additionalItems", "additionalProperties", "allOf", "anyOf", "const", "contains",
    "dependencies", "else", "enum", "exclusiveMaximum", "exclusiveMinimum", "if", "items",
    "maximum", "maxItems", "maxLength", "maxProperties", "minimum", "minItems", "minLength",
    "minProperties", "multipleOf", "not", "oneOf", "pattern", "patternProperties", "properties",
    "propertyNames", "required", "then", "type", "uniqueItems"});
// clang-format on

inline bool is_assertion(std::string_view keyword) {
  return std::ranges::find(assertion_keywords, keyword) != assertion_keywords.end();
}

/// These keywords describe a value or hold definitions, and check nothing.
inline bool is_annotation(std::string_view keyword) {
  return is_among(keyword, {"$schema", "$id", "$comment", "$defs", "definitions", "title",
                            "description", "default", "examples", "format", "readOnly", "writeOnly",
                            "deprecated", "contentEncoding", "contentMediaType"});
}

/// These keywords check values only in the drafts 2019-09 and 2020-12.
inline bool is_later_assertion(std::string_view keyword) {
  return is_among(keyword, {"prefixItems", "unevaluatedItems", "unevaluatedProperties",
                            "dependentRequired", "dependentSchemas", "minContains", "maxContains",
                            "$dynamicRef", "$recursiveRef"});
}

}  // namespace configuration
