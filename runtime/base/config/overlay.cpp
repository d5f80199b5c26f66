#include "runtime/base/config/overlay.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_type.hpp>

#include "runtime/base/config/fields.hpp"

namespace troupe::config {

namespace {

constexpr std::size_t max_path = 6;
constexpr const char* form_hint =
    "write --set component.option=value, such as log.segment_bytes=1MiB";

place part_of(std::uint32_t source, std::string_view text, std::size_t begin, std::size_t end) {
  const auto before = count_characters(text.substr(0, begin));
  const auto length = count_characters(text.substr(begin, end - begin));
  return {source, 1, static_cast<std::uint32_t>(before + 1),
          static_cast<std::uint32_t>(length > 0 ? length : 1)};
}

/// The words of a dotted path, each with its place; empty when the path is malformed.
std::vector<located_text> split_path(std::uint32_t source, std::string_view text, std::size_t end) {
  std::vector<located_text> words;
  for (std::size_t begin = 0; begin <= end;) {
    const auto dot = std::min(text.find('.', begin), end);
    if (dot == begin || words.size() == max_path) return {};
    words.push_back(
        {std::string(text.substr(begin, dot - begin)), part_of(source, text, begin, dot)});
    begin = dot + 1;
  }
  return words;
}

located_value& child(located_value& parent, const located_text& key) {
  if (!parent.is_mapping()) {
    parent = {};
    parent.kind = located_value::shape::mapping;
    parent.where = key.where;
  }
  if (auto* entry = parent.find(key.text)) return entry->value;
  located_value empty;
  empty.where = key.where;
  parent.entries.push_back({key, std::move(empty)});
  return parent.entries.back().value;
}

/// The component a path begins with, or null after reporting that there is none.
located_value* find_component(located_value& root, const located_text& name, report& errors) {
  auto* components = root.find("components");
  std::vector<std::string> names;
  if (components != nullptr) {
    if (auto* entry = components->value.find(name.text)) return &entry->value;
    for (const auto& entry : components->value.entries)
      names.push_back(entry.key.text);
  }
  names.insert(names.end(), {"node", "runtime"});
  const auto meant = sdk::nearest(name.text, names);
  errors.error(name.where, "there is no component " + quoted(name.text),
               meant.empty() ? "the known names are " + all_of(names)
                             : formatted("did you mean {}?", quoted(meant)));
  return nullptr;
}

void apply(located_value& root, std::uint32_t source, report& errors) {
  const std::string text = errors.source_at(source).text;
  const auto equals = text.find('=');
  const auto end = std::min(equals, text.size());
  if (equals == std::string::npos) {
    errors.error(part_of(source, text, 0, end), "a `=` and a value are missing", form_hint);
    return;
  }
  const auto path = split_path(source, text, end);
  if (path.size() < 2 || text.find_first_of(" \t") < end) {
    errors.error(part_of(source, text, 0, end), "this is not a path to an option", form_hint);
    return;
  }
  const auto& first = path.front();
  located_value* target = first.text == "node" || first.text == "runtime"
                              ? &child(root, first)
                              : find_component(root, first, errors);
  if (target == nullptr) return;
  for (auto word = path.begin() + 1; word != path.end(); ++word)
    target = &child(*target, *word);
  *target = {};
  target->kind = located_value::shape::scalar;
  target->where = part_of(source, text, equals + 1, text.size());
  target->text = text.substr(equals + 1);
}

std::string_view without_outer_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return text.substr(0, text.find_last_not_of(' ') + 1);
}

/// Whether `text` starts with an address such as `[::1]`, whose brackets enclose no list.
bool starts_with_ipv6_address(std::string_view text) {
  const auto end = text.find_first_not_of("0123456789abcdefABCDEF:.", 1);
  return end != std::string_view::npos && (text[end] == ']' || text[end] == '%') &&
         std::ranges::count(text.substr(0, end), ':') >= 2;
}

/// Returns the items, or nothing if a bracket or a quote is not closed where it must be.
std::optional<std::vector<std::string>> split_items(std::string_view text) {
  text = without_outer_spaces(text);
  const bool has_brackets = text.starts_with('[') && !starts_with_ipv6_address(text);
  if (has_brackets) {
    if (!text.ends_with(']')) return std::nullopt;
    text = without_outer_spaces(text.substr(1, text.size() - 2));
  }
  std::vector<std::string> items;
  while (!text.empty()) {
    const bool has_quotes = has_brackets && (text.front() == '"' || text.front() == '\'');
    const auto closing = has_quotes ? text.find(text.front(), 1) : 0;
    const auto end = std::min(text.find(',', closing), text.size());
    const auto item = without_outer_spaces(text.substr(0, end));
    if (has_quotes && closing != item.size() - 1) return std::nullopt;
    items.emplace_back(has_quotes ? item.substr(1, item.size() - 2) : item);
    text = without_outer_spaces(text.substr(std::min(end + 1, text.size())));
  }
  return items;
}

}  // namespace

std::optional<located_value> read_as_list(const std::string& option, const located_value& value,
                                             report& errors) {
  if (!value.is_scalar() || value.broken || errors.source_at(value.where.source).numbered) {
    if (!expect_shape(value, located_value::shape::sequence, option, errors)) return std::nullopt;
    return value;
  }
  const auto items = split_items(value.text);
  if (!items) {
    errors.error(value.where,
                 formatted("a bracket or a quote in the list {} is not closed", option),
                 "write a,b or [a,b], and quote it for the shell if it has spaces");
    return std::nullopt;
  }
  located_value list;
  list.kind = located_value::shape::sequence;
  list.where = value.where;
  for (const auto& text : *items) {
    list.items.push_back(value);
    list.items.back().text = text;
  }
  return list;
}

void apply_overlays(located_value& root, const std::vector<std::string>& settings, report& errors) {
  for (std::size_t i = 0; i < settings.size(); ++i) {
    const auto source = errors.add_source({formatted("--set #{}", i + 1), settings[i], false});
    if (root.is_mapping()) apply(root, source, errors);
  }
}

}  // namespace troupe::config
