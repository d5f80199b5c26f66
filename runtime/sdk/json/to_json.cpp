// A method's results to JSON.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>

#include <capnp/any.h>
#include <capnp/dynamic.h>
#include <capnp/serialize.h>
#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

#include "runtime/sdk/json/mapping.hpp"

namespace troupe::sdk::json {
namespace {

using output = nlohmann::ordered_json;
using capnp::DynamicList;
using capnp::DynamicStruct;
using capnp::DynamicValue;

/// False for a null struct, and for a member of a union that is not the active one.
bool is_present(DynamicStruct::Reader owner, const schema_field& field, bool is_struct) {
  if (is_struct) return owner.has(field);
  if (field.getProto().getDiscriminantValue() == capnp::schema::Field::NO_DISCRIMINANT) return true;
  KJ_IF_MAYBE (active, owner.which()) return *active == field;
  return false;
}

/// A struct of an older schema may end before the field, which is then zero.
template <class Number>
Number number_at(capnp::AnyStruct::Reader owner, std::size_t index) {
  const auto bytes = owner.getDataSection();
  if ((index + 1) * sizeof(Number) > bytes.size()) return 0;
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < sizeof(Number); ++i)
    bits |= std::uint64_t{bytes[(index * sizeof(Number)) + i]} << (8 * i);
  return static_cast<Number>(bits);
}

template <class Blob>
typename Blob::Reader blob_at(capnp::AnyStruct::Reader owner, std::uint32_t index) {
  const auto pointers = owner.getPointerSection();
  return index < pointers.size() ? pointers[index].getAs<Blob>() : typename Blob::Reader{};
}

/// Returns what `DynamicStruct::Reader::get` does, which derives the field's type at each call.
DynamicValue::Reader value_at(capnp::AnyStruct::Reader owner, plain_slot slot) {
  using type = capnp::schema::Type;
  switch (slot.type) {
  case type::BOOL:
    return ((number_at<std::uint8_t>(owner, slot.offset / 8) >> (slot.offset % 8)) & 1) != 0;
  case type::INT32:
    return number_at<std::int32_t>(owner, slot.offset);
  case type::INT64:
    return number_at<std::int64_t>(owner, slot.offset);
  case type::UINT32:
    return number_at<std::uint32_t>(owner, slot.offset);
  case type::UINT64:
    return number_at<std::uint64_t>(owner, slot.offset);
  case type::TEXT:
    return blob_at<capnp::Text>(owner, slot.offset);
  default:
    return blob_at<capnp::Data>(owner, slot.offset);
  }
}

std::optional<DynamicValue::Reader> value_in(DynamicStruct::Reader object, const property& what) {
  if (what.slot && what.path.size() == 1) return value_at(object, *what.slot);
  DynamicValue::Reader value = object;
  for (const auto& step : what.path) {
    const auto owner = value.as<DynamicStruct>();
    const bool is_inline_struct = &step != &what.path.back();
    if (what.slot && !is_inline_struct) return value_at(owner, *what.slot);
    if (!is_present(owner, step, is_inline_struct || what.type().isStruct())) return std::nullopt;
    value = owner.get(step);
  }
  return value;
}

/// Whether the Data, or any Data in the list, is not UTF-8.
bool is_binary(const DynamicValue::Reader& value) {
  if (value.getType() == DynamicValue::DATA) {
    const auto bytes = value.as<capnp::Data>().asChars();
    return !is_utf8({bytes.begin(), bytes.size()});
  }
  for (const auto& element : value.as<DynamicList>())
    if (is_binary(element)) return true;
  return false;
}

output real_json(double number) {
  if (std::isnan(number)) return "NaN";
  if (std::isinf(number)) return number > 0 ? "Infinity" : "-Infinity";
  return number;
}

/// Replaces invalid UTF-8, which a recipe's Text may contain. Lines of ASCII, such as records and
/// JSON documents, do not need the library's slower encoder.
void append_json_string(std::string& out, std::string_view text) {
  const auto is_plain = [](char byte) {
    return byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\';
  };
  out += '"';
  while (true) {
    const auto size =
        static_cast<std::size_t>(std::ranges::find_if_not(text, is_plain) - text.begin());
    out.append(text.data(), size);
    text.remove_prefix(size);
    if (text.empty() || (text[0] != '\n' && text[0] != '"' && text[0] != '\\')) break;
    out += '\\';
    out += text[0] == '\n' ? 'n' : text[0];
    text.remove_prefix(1);
  }
  if (text.empty())
    out += '"';
  else  // The encoded rest has the closing quote.
    out.append(output(text).dump(-1, ' ', false, output::error_handler_t::replace), 1);
}

/// A value that the schema does not name stays a number.
void append_named(std::string& out, std::uint64_t number, const property& what) {
  if (number < what.values.size()) return append_json_string(out, what.values[number].name);
  out += std::to_string(number);
}

void append_object(std::string& out, DynamicStruct::Reader object, const object_shape& shape);

/// Writes the text directly, because a document of a long list takes many allocations.
void append_value(std::string& out, const DynamicValue::Reader& value, const property& what,
                  bool as_base64) {
  switch (value.getType()) {
  case DynamicValue::BOOL:
    out += value.as<bool>() ? "true" : "false";
    return;
  case DynamicValue::INT:
    if (value.as<std::int64_t>() >= 0) return append_named(out, value.as<std::uint64_t>(), what);
    out += std::to_string(value.as<std::int64_t>());
    return;
  case DynamicValue::UINT:
    // JavaScript's numbers cannot hold every id of 64 bits.
    if (what.values.empty() && innermost(what.type()).isUInt64())
      return append_json_string(out, std::to_string(value.as<std::uint64_t>()));
    return append_named(out, value.as<std::uint64_t>(), what);
  case DynamicValue::ENUM:
    return append_named(out, value.as<capnp::DynamicEnum>().getRaw(), what);
  case DynamicValue::FLOAT:
    out += real_json(value.as<double>()).dump();
    return;
  case DynamicValue::TEXT:
  case DynamicValue::DATA: {
    const auto bytes = value.as<capnp::Data>();
    if (as_base64) return append_json_string(out, to_base64(as_chars(bytes)));
    return append_json_string(out, as_chars(bytes));
  }
  case DynamicValue::LIST:
    out += '[';
    for (const auto& element : value.as<DynamicList>()) {
      if (out.back() != '[') out += ',';
      append_value(out, element, what, as_base64);
    }
    out += ']';
    return;
  case DynamicValue::STRUCT:
    return append_object(out, value.as<DynamicStruct>(), *what.object);
  default:
    out += "null";
  }
}

void append_object(std::string& out, DynamicStruct::Reader object, const object_shape& shape) {
  out += '{';
  for (const auto& one : shape.properties) {
    const auto value = value_in(object, one);
    if (!value) continue;
    const bool as_base64 = one.is_data && is_binary(*value);
    if (out.back() != '{') out += ',';
    if (as_base64)
      append_json_string(out, one.name + std::string{base64_suffix});
    else
      out += one.encoded_name;
    out += ':';
    append_value(out, *value, one, as_base64);
  }
  out += '}';
}

json_error error_in(DynamicStruct::Reader error, const object_shape& shape) {
  json_error made;
  made.from_recipe = true;
  for (const auto& one : shape.properties) {
    const auto value = value_in(error, one);
    const bool is_code = one.type().isEnum() && made.code.empty();
    const bool is_message = one.type().isText() && made.message.empty();
    if (!value || !(is_code || is_message)) continue;
    std::string encoded;
    append_value(encoded, *value, one, false);
    const auto text = output::parse(encoded);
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
    std::string text;
    append_object(text, root, method.results);
    return text;
  } catch (const kj::Exception& error) {
    return json_error{
        "invalid_results",
        "the recipe's results do not fit its schema, so report a bug to the plugin's author: " +
            quoted_excerpt(error.getDescription().cStr())};
  }
}

}  // namespace troupe::sdk::json
