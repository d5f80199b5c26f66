// A method's results to JSON.
#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include <capnp/dynamic.h>
#include <capnp/serialize.h>
#include <kj/encoding.h>
#include <nlohmann/json.hpp>

#include "runtime/sdk/json/mapping.hpp"

namespace troupe::sdk::json {
namespace {

using output = nlohmann::ordered_json;
using capnp::DynamicList;
using capnp::DynamicStruct;
using capnp::DynamicValue;

/// False for a null struct, and for a member of a union that is not the active one.
bool is_present(DynamicStruct::Reader owner, schema_field field) {
  if (field.getType().isStruct()) return owner.has(field);
  if (field.getProto().getDiscriminantValue() == capnp::schema::Field::NO_DISCRIMINANT) return true;
  KJ_IF_MAYBE (active, owner.which()) return *active == field;
  return false;
}

std::optional<DynamicValue::Reader> value_in(DynamicStruct::Reader object, const property& what) {
  DynamicValue::Reader value = object;
  for (const auto& step : what.path) {
    const auto owner = value.as<DynamicStruct>();
    if (!is_present(owner, step)) return std::nullopt;
    value = owner.get(step);
  }
  return value;
}

/// Whether the Data, or any Data in the list, is not UTF-8.
bool is_binary(const DynamicValue::Reader& value) {
  if (value.getType() == DynamicValue::DATA)
    return kj::encodeUtf16(value.as<capnp::Data>().asChars()).hadErrors;
  for (const auto& element : value.as<DynamicList>())
    if (is_binary(element)) return true;
  return false;
}

output real_json(double number) {
  if (std::isnan(number)) return "NaN";
  if (std::isinf(number)) return number > 0 ? "Infinity" : "-Infinity";
  return number;
}

/// A value that the schema does not name stays a number.
output named_json(std::uint64_t number, const property& what) {
  return number < what.values.size() ? output(what.values[number].name) : output(number);
}

output object_json(DynamicStruct::Reader object, const object_shape& shape);

output value_json(const DynamicValue::Reader& value, const property& what, bool as_base64) {
  switch (value.getType()) {
  case DynamicValue::BOOL:
    return value.as<bool>();
  case DynamicValue::INT:
    if (value.as<std::int64_t>() < 0) return value.as<std::int64_t>();
    return named_json(value.as<std::uint64_t>(), what);
  case DynamicValue::UINT:
    // JavaScript's numbers cannot hold every id of 64 bits.
    if (innermost(what.type()).isUInt64() && what.values.empty())
      return std::to_string(value.as<std::uint64_t>());
    return named_json(value.as<std::uint64_t>(), what);
  case DynamicValue::ENUM:
    return named_json(value.as<capnp::DynamicEnum>().getRaw(), what);
  case DynamicValue::FLOAT:
    return real_json(value.as<double>());
  case DynamicValue::TEXT:
  case DynamicValue::DATA: {
    const auto bytes = value.as<capnp::Data>();
    if (as_base64) return kj::encodeBase64(bytes).cStr();
    return std::string{bytes.asChars().begin(), bytes.asChars().end()};
  }
  case DynamicValue::LIST: {
    auto array = output::array();
    for (const auto& element : value.as<DynamicList>())
      array.push_back(value_json(element, what, as_base64));
    return array;
  }
  case DynamicValue::STRUCT:
    return object_json(value.as<DynamicStruct>(), *what.object);
  default:
    return nullptr;
  }
}

output object_json(DynamicStruct::Reader object, const object_shape& shape) {
  auto made = output::object();
  for (const auto& one : shape.properties) {
    const auto value = value_in(object, one);
    if (!value) continue;
    const bool as_base64 = one.is_data && is_binary(*value);
    made[as_base64 ? one.name + std::string{base64_suffix} : one.name] =
        value_json(*value, one, as_base64);
  }
  return made;
}

/// Replaces invalid UTF-8, which a recipe's Text may contain.
std::string text_of(const output& value) {
  return value.dump(-1, ' ', false, output::error_handler_t::replace);
}

json_error error_in(DynamicStruct::Reader error, const object_shape& shape) {
  json_error made;
  made.from_recipe = true;
  for (const auto& one : shape.properties) {
    const auto value = value_in(error, one);
    const bool is_code = one.type().isEnum() && made.code.empty();
    const bool is_message = one.type().isText() && made.message.empty();
    if (!value || !(is_code || is_message)) continue;
    const auto text = output::parse(text_of(value_json(*value, one, false)));
    if (text.is_string()) (is_code ? made.code : made.message) = text.get<std::string>();
  }
  if (made.code.empty()) made.code = "failed";
  if (made.message.empty()) made.message = made.code;
  return made;
}

}  // namespace

result<std::string, json_error> decode_results(const method_shape& method, std::string_view bytes) {
  auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::copy_n(bytes.data(), words.asChars().size(), words.asChars().begin());
  try {
    capnp::ReaderOptions limits;
    // Data is read twice, and an inline struct once for each of its fields.
    limits.traversalLimitInWords = 64 * words.size() + max_json_values;
    capnp::FlatArrayMessageReader message{words, limits};
    const auto root = message.getRoot<DynamicStruct>(method.results.schema);
    for (const auto& one : method.errors)
      if (const auto error = value_in(root, one))
        return error_in(error->as<DynamicStruct>(), *one.object);
    return text_of(object_json(root, method.results));
  } catch (const kj::Exception& error) {
    return json_error{"invalid_results", "the recipe's results do not fit its schema: " +
                                             quoted_excerpt(error.getDescription().cStr())};
  }
}

}  // namespace troupe::sdk::json
