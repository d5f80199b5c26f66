#include "runtime/program/cli/zoo_cfg/document.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>

#include "runtime/program/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

constexpr std::size_t max_yaml_columns = 100;

located_value empty_value(located_value::shape kind, config::place where) {
  located_value value;
  value.kind = kind;
  value.where = where;
  return value;
}

std::string yaml_scalar(const std::string& text) {
  const auto is_plain = [](unsigned char c) {
    return ascii::is_alnum(c) || c == '_' || c == '.' || c == '/' || c == '-';
  };
  if (!text.empty() && text.front() != '-' && lower_case(text) != "null" &&
      std::ranges::all_of(text, is_plain))
    return text;
  std::string escaped = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte == 0x7F) {
      escaped += "\\x" + hex_number(byte, 2);
      continue;
    }
    if (c == '"' || c == '\\') escaped += '\\';
    escaped += c;
  }
  return escaped + '"';
}

std::string flow_yaml(const located_value& value) {
  if (value.is_scalar()) return yaml_scalar(value.text);
  std::vector<std::string> parts;
  for (const auto& item : value.items)
    parts.push_back(flow_yaml(item));
  for (const auto& entry : value.entries)
    parts.push_back(formatted("{}: {}", yaml_scalar(entry.key.text), flow_yaml(entry.value)));
  const auto inner = parts.empty() ? "" : formatted(" {} ", joined(parts, ", "));
  return value.is_sequence() ? '[' + inner + ']' : '{' + inner + '}';
}

/// A mapping takes one line if it fits, except at the top level.
std::string block_yaml(const config::located_entry& entry, const std::string& indent) {
  const auto start = indent + yaml_scalar(entry.key.text) + ':';
  const auto line = formatted("{} {}\n", start, flow_yaml(entry.value));
  if (!entry.value.is_mapping() || (!indent.empty() && line.size() <= max_yaml_columns))
    return line;
  auto text = start + '\n';
  for (const auto& inner : entry.value.entries)
    text += block_yaml(inner, indent + "  ");
  return text;
}

}  // namespace

located_value scalar(std::string_view text, config::place where) {
  auto value = empty_value(located_value::shape::scalar, where);
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text.substr(i, 2) == "${") value.text += '$';
    value.text += text[i];
  }
  return value;
}

located_value scalar(std::int64_t number, config::place where) {
  return scalar(std::to_string(number), where);
}

located_value duration_scalar(std::int64_t millis, config::place where) {
  return scalar(config::format_duration(std::chrono::milliseconds{millis}), where);
}

located_value list_of(const std::vector<std::string>& items, config::place where) {
  auto list = empty_value(located_value::shape::sequence, where);
  for (const auto& item : items)
    list.items.push_back(scalar(item, where));
  return list;
}

located_value mapping(config::place where) {
  return empty_value(located_value::shape::mapping, where);
}

located_value component(std::string_view type, config::place where) {
  auto options = mapping(where);
  put(options, "type", scalar(type, where));
  return options;
}

void put(located_value& to, const std::string& key, located_value value) {
  TROUPE_CHECK(to.is_mapping() && to.find(key) == nullptr, "the keys of a mapping are unique");
  const auto where = value.where;
  to.entries.push_back({{key, where}, std::move(value)});
}

void put_all(located_value& to, const located_value& from) {
  for (const auto& entry : from.entries)
    put(to, entry.key.text, entry.value);
}

std::string to_yaml(const located_value& root) {
  return joined(root.entries, "\n", [](const auto& entry) { return block_yaml(entry, ""); });
}

}  // namespace troupe::cli::zoo_cfg
