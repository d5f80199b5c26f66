#include "schema_references.hpp"

#include <algorithm>
#include <array>

#include <troupe/base/text.hpp>

namespace configuration {
namespace {

using nlohmann::json;

constexpr std::size_t max_uri_bytes = 2048;

bool has_scheme(std::string_view uri) {
  const auto end = uri.find_first_of(":/?#");
  return end != std::string_view::npos && uri[end] == ':';
}

/// Removes each `./`, and each `../` together with the segment before it.
std::string without_dot_segments(std::string_view path) {
  std::string result;
  while (!path.empty()) {
    const auto segment = path.substr(0, std::min(path.find('/'), path.size()) + 1);
    path.remove_prefix(segment.size());
    if (segment == "../" || segment == "..") {
      if (result.size() > 1) result.resize(result.rfind('/', result.size() - 2) + 1);
    } else if (segment != "./" && segment != ".") {
      result += segment;
    }
  }
  return result;
}

std::string percent_decoded(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    const auto byte =
        text.size() > 2 && text.front() == '%' ? troupe::from_hex(text.substr(1, 2)) : std::nullopt;
    result += byte ? byte->front() : text.front();
    text.remove_prefix(byte ? 3 : 1);
  }
  return result;
}

/// Returns the absolute form of a `$id` or `$ref`, without an empty fragment.
std::string checked_uri(const std::string& base, const json& reference, work_budget& budget) {
  const auto& text = reference.get_ref<const std::string&>();
  if (base.size() + text.size() > max_uri_bytes)
    throw validation_error{
        "a $id or $ref, together with its base URI, has more than 2048 bytes; shorten it", true};
  budget.spend(1 + (base.size() + text.size()) / 4);
  auto uri = resolve_uri(base, text);
  if (uri.ends_with('#')) uri.pop_back();
  return uri;
}

/// The argument of these keywords is a schema, or an array of schemas.
bool holds_schemas(std::string_view keyword) {
  constexpr std::array keywords{"additionalItems",
                                "additionalProperties",
                                "allOf",
                                "anyOf",
                                "contains",
                                "else",
                                "if",
                                "items",
                                "not",
                                "oneOf",
                                "propertyNames",
                                "then"};
  return std::ranges::find(keywords, keyword) != keywords.end();
}

/// The members of these keywords are schemas, whatever their names.
bool holds_named_schemas(std::string_view keyword) {
  return keyword == "properties" || keyword == "patternProperties" || keyword == "dependencies" ||
         keyword == "definitions" || keyword == "$defs";
}

}  // namespace

std::string resolve_uri(const std::string& base, std::string_view reference) {
  const std::string text{reference};
  if (has_scheme(text)) return text;
  if (text.empty() || text.starts_with('#')) return base + text;
  const auto scheme_end = has_scheme(base) ? base.find(':') + 1 : 0;
  if (text.starts_with("//")) return base.substr(0, scheme_end) + text;
  const auto location = base.substr(0, base.find('?'));
  if (text.starts_with('?')) return location + text;
  const bool has_host = location.compare(scheme_end, 2, "//") == 0;
  const auto path_start =
      has_host ? std::min(location.find('/', scheme_end + 2), location.size()) : scheme_end;
  auto directory = location.substr(path_start);
  directory.resize(directory.rfind('/') + 1);
  if (has_host && directory.empty()) directory = "/";
  const auto path_end = std::min(text.find_first_of("?#"), text.size());
  const auto path = (text.starts_with('/') ? "" : directory) + text.substr(0, path_end);
  return location.substr(0, path_start) + without_dot_segments(path) + text.substr(path_end);
}

std::optional<std::string> pointer_to(const json& part, const json& document) {
  if (&part == &document) return "";
  if (!document.is_structured()) return std::nullopt;
  for (const auto& item : document.items())
    if (const auto below = pointer_to(part, item.value())) return "/" + item.key() + *below;
  return std::nullopt;
}

schema_references::schema_references(const json& root, work_budget& budget) : budget_(budget) {
  const auto* base = &by_id_.emplace("", &root).first->first;
  // Draft 7 ignores an `$id` beside a `$ref`, but at the root it also names the document.
  add(root, root.contains("$ref") ? add_id(root, *base) : base, true);
}

/// Returns the base URI for the subschemas, or `&base`.
const std::string* schema_references::add_id(const json& schema, const std::string& base) {
  const auto id = schema.find("$id");
  if (id == schema.end() || !id->is_string()) return &base;
  const auto uri = checked_uri(base, *id, budget_);
  by_id_.emplace(uri, &schema);
  return &by_id_.emplace(uri.substr(0, uri.find('#')), &schema).first->first;
}

void schema_references::add(const json& value, const std::string* base, bool is_schema) {
  if (value.is_array())
    for (const auto& element : value)
      add(element, base, is_schema);
  if (!value.is_object()) return;
  if (value.contains("$ref"))
    bases_[&value] = base;
  else if (is_schema)
    base = add_id(value, *base);
  for (auto item = value.begin(); item != value.end(); ++item) {
    if (holds_named_schemas(item.key()) && item->is_object()) {
      bases_[&*item] = base;
      for (const auto& member : *item)
        add(member, base, is_schema);
    } else {
      add(*item, base, is_schema && holds_schemas(item.key()));
    }
  }
}

const json& schema_references::target_of(const json& schema) const {
  const auto& reference = schema.at("$ref");
  if (!reference.is_string()) throw validation_error{"$ref must be a string"};
  const auto name = "the $ref " + excerpt(reference.get_ref<const std::string&>());
  const auto uri = checked_uri(*bases_.at(&schema), reference, budget_);
  const auto hash = std::min(uri.find('#'), uri.size());
  const auto fragment = percent_decoded(std::string_view{uri}.substr(hash));
  const auto document = by_id_.find(uri.substr(0, hash));
  if (document == by_id_.end())
    throw validation_error{name + " leads to another document, and Troupe fetches none; copy its "
                                  "target into definitions, and refer to the copy"};
  if (!fragment.starts_with("#/")) {
    if (const auto named = by_id_.find(uri); named != by_id_.end()) return *named->second;
    throw validation_error{name +
                           " matches no $id of the schema; correct the reference, or add that $id"};
  }
  try {
    const json::json_pointer pointer{fragment.substr(1)};
    const auto& text = reference.get_ref<const std::string&>();
    if (document->second->contains(pointer) || !text.starts_with("#/"))
      return document->second->at(pointer);
    // Release 0.2.0 ignores `$id` and percent escapes, and stored schemas can rely on that.
    return by_id_.at("")->at(json::json_pointer{text.substr(1)});
  } catch (const json::exception&) {
    throw validation_error{name + " is not valid: it points to no part of the schema; correct the "
                                  "path, or add its target"};
  }
}

}  // namespace configuration
