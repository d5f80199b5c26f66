#include "actors/gateway/http/api/json.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <troupe/base/json_keys.hpp>
#include <troupe/base/text.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"

namespace troupe::http {
namespace {

/// The letter at index N stands for the permission bit N.
constexpr std::string_view permission_letters = "rwcda";

/// Runs before the parser, so that a body's memory and recursion are bounded. Returns the number
/// of keys in the text, if it is valid.
std::size_t check_structure(std::string_view text) {
  std::size_t keys = 0;
  std::size_t depth = 0;
  std::size_t values = 1;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') {
      in_string = !in_string;
    } else if (in_string) {
      if (c == '\\') ++i;
    } else if (c == '{' || c == '[') {
      ++values;
      if (++depth <= api_limits::json_depth) continue;
      throw api_error{413, "limit_exceeded",       "the JSON is nested too deeply; flatten it",
                      {},  api_limits::json_depth, depth};
    } else if (c == '}' || c == ']') {
      if (depth > 0) --depth;
    } else if (c == ',') {
      ++values;
    } else if (c == ':') {
      ++keys;
    }
  }
  if (values <= api_limits::json_values) return keys;
  throw api_error{413, "limit_exceeded",        "the JSON has too many values; split the request",
                  {},  api_limits::json_values, values};
}

std::size_t count_keys(const json& value) {
  if (!value.is_structured()) return 0;
  std::size_t keys = value.is_object() ? value.size() : 0;
  for (const auto& item : value)
    keys += count_keys(item);
  return keys;
}

/// Reads a JSON integer or a string that holds one.
template <class Integer>
std::optional<Integer> integer_of(const json& value) {
  if (value.is_string()) return parse_number<Integer>(value.get_ref<const std::string&>());
  if (value.is_number_integer()) return parse_number<Integer>(value.dump());
  const auto whole = value.is_number() ? json_whole_number(value.get<double>()) : std::nullopt;
  if (!whole || !std::in_range<Integer>(*whole)) return std::nullopt;
  return static_cast<Integer>(*whole);
}

}  // namespace

std::string dump(const json& value) {
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

api_response json_response(const json& value, unsigned status) {
  return {status, dump(value) + "\n"};
}

json parse_body(const api_request& request) {
  check_json_content_type(request);
  if (request.body.empty()) return json::object();
  const auto keys = check_structure(request.body);
  try {
    auto body = json::parse(request.body);
    // The parser keeps only one of two equal keys.
    if (count_keys(body) == keys) return body;
    if (const auto repeated = find_repeated_key(request.body))
      throw api_error{400, "invalid_json", repeated->message, {}, 0, 0, repeated->field};
    return body;
  } catch (const json::exception& error) {
    constexpr std::size_t max_quoted = 300;  // The parser's message can quote the whole body.
    const std::string_view message = error.what();
    throw api_error{400, "invalid_json",
                    std::string{message.substr(message.find(' ') + 1, max_quoted)}};
  }
}

json stat_json(const stat& node) {
  json object;
  object["czxid"] = std::to_string(node.czxid.value);
  object["mzxid"] = std::to_string(node.mzxid.value);
  object["pzxid"] = std::to_string(node.pzxid.value);
  object["ctime_ms"] = node.ctime_ms;
  object["mtime_ms"] = node.mtime_ms;
  object["version"] = node.version;
  object["cversion"] = node.cversion;
  object["aversion"] = node.aversion;
  object["ephemeral_owner"] = std::to_string(node.ephemeral_owner.value);
  object["data_length"] = node.data_length;
  object["num_children"] = node.num_children;
  return object;
}

json acl_json(const acl& entries) {
  auto list = json::array();
  for (const auto& entry : entries) {
    std::string letters;
    for (const char letter : std::string_view{"cdrwa"})
      if ((entry.permissions & (1 << permission_letters.find(letter))) != 0) letters += letter;
    list.push_back({{"scheme", entry.who.scheme}, {"id", entry.who.id}, {"permissions", letters}});
  }
  return list;
}

void put_data(json& object, std::string_view bytes) {
  if (is_utf8(bytes))
    object["data"] = bytes;
  else
    object["data_base64"] = to_base64(bytes);
}

void check_data_size(std::size_t size, const api_limits& limits) {
  if (size <= limits.data_bytes) return;
  throw api_error{413,
                  "limit_exceeded",
                  "the data of a znode exceeds max_data_bytes; store less, or raise that option of "
                  "gateway.http",
                  {},
                  limits.data_bytes,
                  size};
}

object_reader::object_reader(const json& value, std::string place)
    : object_(value), place_(std::move(place)) {
  if (value.is_object()) return;
  api_error error{400, "invalid_value",
                  (place_.empty() ? "the body" : place_) + " must be a JSON object"};
  error.field = place_;
  throw api_error{std::move(error)};
}

std::string object_reader::place_of(std::string_view name) const {
  return (place_.empty() ? "" : place_ + ".") + std::string{name};
}

api_error object_reader::invalid(std::string_view name, const std::string& rule) const {
  api_error error{400, "invalid_value", formatted("{} {}", place_of(name), rule)};
  error.field = place_of(name);
  return error;
}

const json* object_reader::find(const char* name) {
  known_.emplace_back(name);
  const auto found = object_.find(name);
  return found == object_.end() || found->is_null() ? nullptr : &*found;
}

std::string object_reader::text(const char* name) {
  const auto* value = find(name);
  if (!value || !value->is_string()) throw invalid(name, "must be a string");
  return value->get<std::string>();
}

bool object_reader::flag(const char* name) {
  const auto* value = find(name);
  if (value && !value->is_boolean()) throw invalid(name, "must be true or false");
  return value && value->get<bool>();
}

std::optional<std::int64_t> object_reader::integer(const char* name, std::int64_t min,
                                                   std::int64_t max) {
  const auto* value = find(name);
  if (!value) return std::nullopt;
  const auto number = integer_of<std::int64_t>(*value);
  if (number && *number >= min && *number <= max) return number;
  throw invalid(name, formatted("must be an integer from {} to {}", min, max));
}

std::uint64_t object_reader::id(const char* name) {
  const auto* value = find(name);
  if (const auto number = value ? integer_of<std::uint64_t>(*value) : std::nullopt) return *number;
  throw invalid(name, "must be a string of decimal digits, below 2^64");
}

std::optional<std::uint64_t> object_reader::optional_id(const char* name) {
  return find(name) ? std::optional{id(name)} : std::nullopt;
}

const json* object_reader::array(const char* name) {
  const auto* value = find(name);
  if (value && !value->is_array()) throw invalid(name, "must be an array");
  return value;
}

blob object_reader::data(const api_limits& limits) {
  const auto* plain = find("data");
  const auto* encoded = find("data_base64");
  if (plain && encoded) throw invalid("data_base64", "cannot be combined with data");
  if (plain && !plain->is_string()) throw invalid("data", "must be a string");
  std::optional<std::string> bytes;
  if (!encoded)
    bytes = plain ? plain->get<std::string>() : "";
  else if (encoded->is_string())
    bytes = from_base64(encoded->get_ref<const std::string&>());
  if (!bytes) throw invalid("data_base64", "must be a base64 string");
  check_data_size(bytes->size(), limits);
  return blob{std::string_view{*bytes}};
}

std::optional<acl> object_reader::access_list(const char* name) {
  const auto* list = array(name);
  if (!list) return std::nullopt;
  acl entries;
  for (const auto& item : *list) {
    object_reader fields{item, place_of(name) + "[" + std::to_string(entries.size()) + "]"};
    acl_entry entry{0, {fields.text("scheme"), fields.text("id")}};
    for (const char letter : fields.text("permissions")) {
      const auto bit = permission_letters.find(letter);
      if (bit == permission_letters.npos)
        throw fields.invalid(
            "permissions",
            "may contain only the letters cdrwa (create, delete, read, write, admin)");
      entry.permissions |= 1 << bit;
    }
    fields.finish();
    entries.push_back(std::move(entry));
  }
  return entries;
}

void object_reader::finish() const {
  for (auto field = object_.begin(); field != object_.end(); ++field) {
    if (std::ranges::find(known_, std::string_view{field.key()}) != known_.end()) continue;
    const auto names = joined(known_, ", ");
    auto error = invalid(field.key(), names.empty() ? "is unknown; this route takes no fields"
                                                    : "is unknown; the fields are " + names);
    error.code = "unknown_field";
    throw api_error{std::move(error)};
  }
}

}  // namespace troupe::http
