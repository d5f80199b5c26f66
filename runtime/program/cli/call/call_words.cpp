#include "runtime/program/cli/call/call_words.hpp"

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/json_keys.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

namespace troupe::cli {
namespace {

using call_json = nlohmann::ordered_json;

/// Ignores case and underscores, so that `errorClass` finds `error_class`.
std::string folded(std::string name) {
  std::erase(name, '_');
  for (auto& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return name;
}

const sdk::json_field* field_for(const sdk::json_method& method, const std::string& key) {
  for (const auto& field : method.params)
    if (folded(field.name) == folded(key) || folded(field.name) + "base64" == folded(key))
      return &field;
  return nullptr;
}

/// A value that is not JSON becomes a string. The mapping then says what the field expects.
call_json value_of(const std::string& text, bool is_string) {
  if (is_string) return text;
  auto parsed = call_json::parse(text, nullptr, false);
  return parsed.is_discarded() ? call_json(text) : parsed;
}

/// The JSON library copies and prints recursively, so it must not get unlimited nesting.
bool nests_too_deep(const std::string& text) {
  bool too_deep = false;
  const auto watch = [&](int depth, call_json::parse_event_t, call_json&) {
    too_deep = too_deep || static_cast<std::size_t>(depth) > sdk::max_json_depth;
    return !too_deep;
  };
  const auto ignored = call_json::parse(text, watch, false);
  return too_deep;
}

std::optional<failure> add_pair(call_json& params, const sdk::json_method& method,
                                const std::string& word) {
  const auto equals = word.find('=');
  if (equals == word.npos || equals == 0)
    return failure{formatted("\"{}\" is not KEY=VALUE; write pairs, or one JSON object", word)};
  const auto key = word.substr(0, equals);
  const auto text = word.substr(equals + 1);
  if (base64_if_binary(word))
    return failure{"an argument is not UTF-8; pass bytes as NAME_base64=..."};
  const auto* const field = field_for(method, key);
  const bool is_element = field != nullptr && field->is_list && !text.starts_with('[');
  const bool is_string = field != nullptr && field->is_string && (is_element || !field->is_list);
  if (!is_string && nests_too_deep(text))
    return failure{key + " is nested too deeply; pass JSON with fewer levels"};
  if (const auto repeated = is_string ? std::nullopt : find_repeated_key(text))
    return failure{formatted("{}: {}", key, repeated->message)};
  if (params.contains(key) && !(is_element && params[key].is_array()))
    return failure{key + " is given twice; remove one of the two"};
  if (is_element)
    params[key].push_back(value_of(text, is_string));
  else
    params[key] = value_of(text, is_string);
  return std::nullopt;
}

/// Returns the paragraphs in lines of at most 100 columns, each line after `indent`.
std::string wrapped(const std::string& text, const std::string& indent) {
  constexpr std::size_t width = 100;
  std::string lines;
  std::istringstream paragraphs{text};
  for (std::string paragraph; std::getline(paragraphs, paragraph);) {
    std::istringstream words{harmless(paragraph)};
    std::string line;
    for (std::string word; words >> word; line += (line.empty() ? indent : " ") + word)
      if (!line.empty() && line.size() + 1 + word.size() > width)
        lines += std::exchange(line, {}) + '\n';
    lines += line + '\n';
  }
  return lines;
}

std::string field_lines(const std::vector<sdk::json_field>& fields, const std::string& indent) {
  std::string lines;
  for (const auto& field : fields)
    lines += indent + harmless(formatted("{} ({})", field.name, field.type)) + '\n' +
             wrapped(field.doc, indent + "    ") + field_lines(field.fields, indent + "  ");
  return lines;
}

}  // namespace

result<std::string> params_of(const sdk::json_method& method, const std::vector<std::string>& words,
                              std::int64_t wait_ms) {
  auto params = call_json::object();
  if (words.size() == 1 && words.front().starts_with('{')) {
    if (wait_ms == 0 || nests_too_deep(words.front())) return words.front();
    params = call_json::parse(words.front(), nullptr, false);
    // The mapping names the mistake.
    if (!params.is_object() || find_repeated_key(words.front())) return words.front();
  } else {
    for (const auto& word : words)
      if (auto mistake = add_pair(params, method, word)) return *std::move(mistake);
  }
  if (wait_ms != 0 && params.contains("wait_ms"))
    return failure{"give --wait or wait_ms, not both"};
  if (wait_ms != 0) params["wait_ms"] = wait_ms;
  return params.dump();
}

std::string recipe_help(const std::string& component, const sdk::recipe_schema& schema) {
  auto text = wrapped(schema.doc(), "");
  for (const auto& method : schema.methods()) {
    auto line = method.name;
    for (const auto& field : method.params)
      line += formatted(" {}=", field.name);
    text += (text.empty() ? "" : "\n") + harmless(line) + '\n' + wrapped(method.doc, "    ");
  }
  return formatted("{}\n`call {} METHOD --help` shows all fields.\n", text, harmless(component));
}

std::string recipe_help_json(const std::string& component, const sdk::recipe_schema& schema) {
  const call_json all{{"recipe", component},
                      {"doc", schema.doc()},
                      {"methods", call_json::parse(schema.methods_json())}};
  return all.dump(-1, ' ', false, call_json::error_handler_t::replace);
}

std::string method_help(const std::string& component, const sdk::json_method& method) {
  auto text = formatted("Usage: call {} [KEY=VALUE... | JSON]\n",
                        harmless(formatted("{} {}", component, method.name)));
  if (!method.doc.empty()) text += '\n' + wrapped(method.doc, "");
  if (method.needs_session)
    text += "\nThis method needs a session that stays open: use it in `troupe shell`.\n";
  if (!method.params.empty()) text += "\nParameters:\n" + field_lines(method.params, "  ");
  if (!method.results.empty()) text += "\nResults:\n" + field_lines(method.results, "  ");
  return text;
}

std::string method_help_json(const sdk::recipe_schema& schema, const sdk::json_method& method) {
  const auto index = static_cast<std::size_t>(&method - schema.methods().data());
  return call_json::parse(schema.methods_json()).at(index).dump();
}

std::string indented_json(const std::string& json) {
  std::istringstream lines{call_json::parse(json).dump(2)};
  std::string text;
  for (std::string line; std::getline(lines, line);)
    text += harmless(line) + '\n';
  return text;
}

}  // namespace troupe::cli
