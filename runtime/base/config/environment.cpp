#include "runtime/base/config/environment.hpp"

#include <algorithm>
#include <cstdlib>
#include <set>

#include <troupe/base/text.hpp>

namespace troupe::config {

namespace {

/// Longest value after replacement; a variable holding more is not an option's value.
constexpr std::size_t max_expanded = 64 * 1024;
constexpr std::size_t max_references = 100;
constexpr std::string_view node_id_name = "node.id";

bool is_name(std::string_view name) {
  const auto letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
  };
  const auto later = [&](char c) { return letter(c) || (c >= '0' && c <= '9'); };
  return !name.empty() && letter(name.front()) && std::all_of(name.begin(), name.end(), later);
}

/// Replaces the references in one scalar.
class expansion {
public:
  expansion(const environment& variables, report& errors, const std::string& directory)
      : variables_(variables), errors_(errors), directory_(directory) {}

  /// What is run next is `node.id` itself.
  void begin_node_id() { is_node_id_ = true; }
  /// What `node.id` is, from now on.
  void know_node_id(const located_value& value) {
    is_node_id_ = false;
    if (value.is_scalar() && !value.broken) node_id_ = value.text;
  }

  void run(located_value& value) {
    std::string_view rest = value.text;
    std::string out;
    std::size_t references = 0;
    unset_.clear();
    while (true) {
      const auto start = rest.find("${");
      if (start == std::string_view::npos) break;
      if (start > 0 && rest[start - 1] == '$') {
        out += rest.substr(0, start - 1);
        out += "${";
        rest.remove_prefix(start + 2);
        continue;
      }
      out += rest.substr(0, start);
      rest.remove_prefix(start + 2);
      const auto end = rest.find('}');
      if (end == std::string_view::npos) {
        value.broken = true;
        errors_.error(value.where, "the value has a `${` without a closing `}`",
                      "write ${NAME} for a variable, or $${ for a literal ${");
        return;
      }
      if (++references > max_references) {
        value.broken = true;
        errors_.error(
            value.where,
            formatted("the value has more than {} references to variables", max_references),
            "use fewer variables");
        return;
      }
      replace(value, rest.substr(0, end), out);
      rest.remove_prefix(end + 1);
    }
    out += rest;
    if (value.broken) return;
    if (out.size() > max_expanded) {
      value.broken = true;
      errors_.error(value.where,
                    formatted("the value is longer than {} bytes after its variables are replaced",
                              max_expanded),
                    "shorten the value or its variables");
    }
    value.text = std::move(out);
  }

private:
  void replace(located_value& value, std::string_view inside, std::string& out) {
    if (inside == "file.dir") {
      out += directory_;
      return;
    }
    if (inside == node_id_name) {
      // Without one the deployment is refused for that.
      if (is_node_id_ && !value.broken)
        errors_.error(value.where, "node.id refers to itself",
                      "write a number, or an environment variable: ${NAME}");
      if (!node_id_) value.broken = true;
      out += node_id_.value_or("");
      return;
    }
    const auto separator = inside.find(":-");
    const std::string name(inside.substr(0, separator));
    if (!is_name(name)) {
      value.broken = true;
      errors_.error(value.where, quoted(name) + " is not the name of an environment variable",
                    "write ${NAME} or ${NAME:-default}; a name has only letters, digits and "
                    "underscores, and does not start with a digit");
      return;
    }
    if (inside.find("${") != std::string_view::npos) {
      value.broken = true;
      errors_.error(value.where,
                    formatted("the default of {} cannot contain another variable", name),
                    formatted("write a fixed default: ${{{}:-value}}", name));
      return;
    }
    const auto found = variables_(name);
    if (found && !(found->empty() && separator != std::string_view::npos)) {
      out += *found;
    } else if (separator != std::string_view::npos) {
      out += inside.substr(separator + 2);
    } else {
      value.broken = true;
      if (!unset_.insert(name).second) return;
      errors_.error(value.where, formatted("the environment variable {} is not set", name),
                    formatted("set it, or give a default: ${{{}:-value}}", name));
    }
  }

  const environment& variables_;
  report& errors_;
  const std::string& directory_;
  std::set<std::string> unset_;  ///< Reported for the value at hand.
  std::optional<std::string> node_id_;
  bool is_node_id_ = false;
};

/// All but `done`.
void expand_below(located_value& value, const located_value* done, expansion& expand) {
  if (&value == done) return;
  if (value.is_scalar()) expand.run(value);
  for (auto& item : value.items)
    expand_below(item, done, expand);
  for (auto& entry : value.entries)
    expand_below(entry.value, done, expand);
}

}  // namespace

environment process_environment() {
  return [](const std::string& name) -> std::optional<std::string> {
    const char* value = std::getenv(name.c_str());
    if (value == nullptr) return std::nullopt;
    return value;
  };
}

void expand_environment(located_value& root, const environment& variables, report& errors,
                        const std::string& directory) {
  expansion expand(variables, errors, directory);
  auto* const node = root.find("node");
  auto* const id = node ? node->value.find("id") : nullptr;
  if (id) {
    expand.begin_node_id();
    expand_below(id->value, nullptr, expand);
    expand.know_node_id(id->value);
  }
  expand_below(root, id ? &id->value : nullptr, expand);
}

}  // namespace troupe::config
