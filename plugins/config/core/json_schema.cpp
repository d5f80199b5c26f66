#include "json_schema.hpp"

#include <algorithm>
#include <cmath>
#include <initializer_list>

#include <nlohmann/json.hpp>
#include <valijson/adapters/nlohmann_json_adapter.hpp>
#include <valijson/schema.hpp>
#include <valijson/schema_parser.hpp>
#include <valijson/validator.hpp>

namespace configuration {
namespace {

using nlohmann::json;
using valijson::adapters::NlohmannJsonAdapter;

constexpr std::size_t max_json_depth = 32;
constexpr std::size_t max_property_bytes = 256;
constexpr std::uint64_t max_schema_weight = 5000;
/// Collecting the reasons for a mismatch takes memory for each step.
constexpr std::uint64_t max_explained_steps = 100'000;

/// Cuts a text that may quote the input, and keeps it valid UTF-8.
std::string excerpt(std::string_view text) {
  std::string result{text.substr(0, 300)};
  std::replace_if(
      result.begin(), result.end(), [](unsigned char byte) { return byte < ' ' || byte > '~'; },
      '?');
  return result;
}

/// Counts the JSON values, and one more for each 64 bytes of a string.
std::uint64_t weight_of(const json& value, std::size_t depth = 0) {
  if (depth > max_json_depth) throw validation_error{"the JSON has more than 32 levels", true};
  if (value.is_string()) return 1 + value.get_ref<const std::string&>().size() / 64;
  std::uint64_t weight = 1;
  if (!value.is_structured()) return weight;
  for (auto item = value.begin(); item != value.end(); ++item) {
    if (value.is_object() && item.key().size() > max_property_bytes)
      throw validation_error{"a property name has more than 256 bytes", true};
    weight += weight_of(*item, depth + 1);
  }
  return weight;
}

/// valijson reads integers as signed 64-bit numbers, and does not take 1.0 for an integer.
void normalize_numbers(json& value) {
  constexpr double exact_integers = 9007199254740992.0;
  if (value.is_structured()) {
    for (auto& item : value)
      normalize_numbers(item);
  } else if (value.is_number_unsigned()) {
    if (value.get<std::uint64_t>() > std::uint64_t{INT64_MAX}) value = value.get<double>();
  } else if (value.is_number_float()) {
    const auto number = value.get<double>();
    if (std::abs(number) <= exact_integers && number == std::trunc(number))
      value = static_cast<std::int64_t>(number);
  }
}

/// The result is shallow enough for recursive functions.
json parse_bounded(std::string_view text, const std::string& subject) {
  try {
    auto parsed = json::parse(text);
    weight_of(parsed);
    normalize_numbers(parsed);
    return parsed;
  } catch (const json::exception& error) {
    throw validation_error{subject + " is not JSON: " + excerpt(error.what())};
  }
}

bool is_among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

/// Gives valijson a copy of the schema without references and regular expressions. It then fetches
/// nothing, cannot recurse without end, and visits each pair of subschema and value at most once.
class compiled_schema {
public:
  explicit compiled_schema(std::string_view text) : root_(parse_bounded(text, "the schema")) {
    try {
      const auto plain = expand(root_, 0);
      valijson::SchemaParser{}.populateSchema(NlohmannJsonAdapter{plain}, schema_);
    } catch (const validation_error&) {
      throw;
    } catch (const std::exception& error) {
      throw validation_error{"the schema is not valid: " + excerpt(error.what())};
    }
  }

  /// An upper bound for the work on a value.
  [[nodiscard]] std::uint64_t steps_for(std::uint64_t value_weight) const {
    constexpr std::uint64_t compile_steps = 10;
    return weight_ * (value_weight + compile_steps) + unique_checks_ * value_weight * value_weight;
  }

  [[nodiscard]] bool accepts(const json& value, valijson::ValidationResults* reasons) const {
    try {
      return valijson::Validator{}.validate(schema_, NlohmannJsonAdapter{value}, reasons);
    } catch (const std::exception& error) {
      throw validation_error{"the value cannot be validated: " + excerpt(error.what())};
    }
  }

private:
  void add_weight(std::uint64_t weight) {
    weight_ += weight;
    if (weight_ > max_schema_weight)
      throw validation_error{"the schema has more than 5000 elements with each $ref expanded",
                             true};
  }

  json expand(const json& schema, std::size_t depth) {
    if (depth > max_json_depth)
      throw validation_error{"the schema has more than 32 levels, or a recursive $ref", true};
    add_weight(1);
    if (schema.is_boolean()) return schema;
    if (!schema.is_object()) throw validation_error{"a schema must be an object or a boolean"};
    auto plain = json::object();
    for (auto item = schema.begin(); item != schema.end(); ++item) {
      if (is_among(item.key(),
                   {"$schema", "$id", "$comment", "$defs", "definitions", "title", "description",
                    "default", "examples", "format", "readOnly", "writeOnly", "deprecated"}))
        continue;
      plain[item.key()] = expand_keyword(item.key(), *item, depth + 1);
    }
    if (!plain.contains("$ref")) return plain;
    if (plain.size() > 1) throw validation_error{"$ref has sibling keywords; join them with allOf"};
    return std::move(plain.at("$ref"));
  }

  json expand_keyword(const std::string& keyword, const json& argument, std::size_t depth) {
    if (keyword == "$ref") {
      const auto target = argument.get<std::string>();
      if (!target.starts_with('#'))
        throw validation_error{"a $ref must start with #; copy its target into definitions"};
      return expand(root_.at(json::json_pointer{target.substr(1)}), depth);
    }
    if (is_among(keyword, {"allOf", "anyOf", "oneOf", "properties", "dependencies"}) ||
        (keyword == "items" && argument.is_array())) {
      if (!argument.is_structured()) throw validation_error{keyword + " must hold schemas"};
      auto all = argument;
      for (auto& each : all)
        each = keyword == "dependencies" && each.is_array() ? literal(each) : expand(each, depth);
      return all;
    }
    if (is_among(keyword, {"items", "additionalItems", "additionalProperties", "contains",
                           "propertyNames", "not", "if", "then", "else"}))
      return expand(argument, depth);
    // valijson divides by this number as a signed integer.
    if (keyword == "multipleOf" && !(argument.get<double>() > 0 && argument.get<double>() <= 1e15))
      throw validation_error{"multipleOf must be above 0 and at most 1e15"};
    if (keyword == "uniqueItems") ++unique_checks_;
    if (is_among(keyword,
                 {"type", "enum", "const", "required", "minimum", "maximum", "exclusiveMinimum",
                  "exclusiveMaximum", "multipleOf", "minLength", "maxLength", "minItems",
                  "maxItems", "uniqueItems", "minProperties", "maxProperties"}))
      return literal(argument);
    if (is_among(keyword, {"pattern", "patternProperties"}))
      throw validation_error{keyword + " is not supported, because a regular expression can stall "
                                       "the server; use enum or a length limit"};
    throw validation_error{"the keyword " + excerpt(keyword) + " is not supported; remove it"};
  }

  json literal(const json& argument) {
    add_weight(weight_of(argument));
    return argument;
  }

  const json root_;
  std::uint64_t weight_ = 0;         ///< Of the expanded schema.
  std::uint64_t unique_checks_ = 0;  ///< Each `uniqueItems` compares all pairs of an array.
  valijson::Schema schema_;
};

}  // namespace

void check_schema(std::string_view schema) { const compiled_schema compiled{schema}; }

void validate(std::string_view schema, std::string_view value, work_budget& budget) {
  const compiled_schema compiled{schema};
  const auto parsed = parse_bounded(value, "the value");
  const auto steps = compiled.steps_for(weight_of(parsed));
  if (steps > budget.steps)
    throw validation_error{"the validation may take " + std::to_string(steps) +
                               " steps, and this call has " + std::to_string(budget.steps) +
                               " left; use a smaller value, schema or release",
                           true};
  budget.steps -= steps;
  if (compiled.accepts(parsed, nullptr)) return;
  std::string reason = "the value does not match the schema";
  valijson::ValidationResults reasons;
  valijson::ValidationResults::Error first;
  if (steps <= max_explained_steps && !compiled.accepts(parsed, &reasons) &&
      reasons.popError(first)) {
    std::string place;
    for (const auto& part : first.context)
      place += part;
    reason += " at " + excerpt(place) + ": " + excerpt(first.description);
  }
  throw validation_error{reason};
}

}  // namespace configuration
