#include "runtime/program/cli/skeleton.hpp"

#include <algorithm>
#include <array>

#include <troupe/base/text.hpp>

namespace troupe::cli {

namespace {

constexpr std::size_t most_letters = 40;

bool is_letter(char c) noexcept { return c >= 'a' && c <= 'z'; }
bool is_digit(char c) noexcept { return c >= '0' && c <= '9'; }

/// What an interface cannot be called in a schema that is compiled to C++.
constexpr std::array taken{"any_list",   "any_pointer", "any_struct", "bool",
                           "capability", "client",      "data",       "list",
                           "recipe",     "server",      "text",       "void"};

}  // namespace

std::string name_problem(std::string_view name) {
  if (name.empty() || !is_letter(name.front()) ||
      !std::all_of(name.begin(), name.end(),
                   [](char c) { return is_letter(c) || is_digit(c) || c == '_'; }))
    return "a plugin's name starts with a lower-case letter and has only a-z, 0-9 and _, such as "
           "work_groups";
  if (name.size() > most_letters)
    return formatted("a plugin's name has at most {} characters", most_letters);
  if (std::find(taken.begin(), taken.end(), name) != taken.end())
    return formatted("the interface name {} is reserved; choose another name", camel_case(name));
  return {};
}

std::string camel_case(std::string_view name) {
  std::string camel;
  bool begins = true;
  for (const char c : name) {
    if (c != '_') camel += begins ? ascii::to_upper(c) : c;
    begins = c == '_';
  }
  return camel;
}

std::string fill_in(std::string_view text, std::string_view name, std::uint64_t schema_id) {
  const auto id = hex_number(schema_id, 16);
  const std::array<std::pair<std::string_view, std::string>, 3> values{
      {{"@name@", std::string{name}}, {"@Name@", camel_case(name)}, {"@id@", id}}};
  std::string filled{text};
  for (const auto& [mark, value] : values)
    for (std::size_t at = 0; (at = filled.find(mark, at)) != std::string::npos; at += value.size())
      filled.replace(at, mark.size(), value);
  return filled;
}

}  // namespace troupe::cli
