#include "json_equality.hpp"

#include <cstdint>
#include <set>

namespace configuration {
namespace {

/// An object's members come in the order of their names.
void write_canonical(const json_view& value, std::string& text, work_budget& budget) {
  const auto write_string = [&](const std::string& bytes) {
    budget.spend_on(bytes);
    text.append(std::to_string(bytes.size())).append(":").append(bytes);
  };
  budget.spend(1);
  if (value.isString()) {
    write_string(value.getString());
  } else if (value.isNumber()) {
    text.append("#").append(std::to_string(static_cast<std::int64_t>(value.getNumber())) + ",");
  } else if (value.isArray()) {
    text += '[';
    for (const auto& element : value.getArray())
      write_canonical(element, text, budget);
    text += ']';
  } else if (value.isObject()) {
    text += '{';
    for (const auto& member : value.getObject()) {
      write_string(member.first);
      write_canonical(member.second, text, budget);
    }
    text += '}';
  } else {
    text += value.isNull() ? 'n' : value.getBool() ? 't' : 'f';
  }
}

}  // namespace

std::string canonical_text(const json_view& value, work_budget& budget) {
  std::string text;
  write_canonical(value, text, budget);
  return text;
}

bool has_unique_items(const json_view& value, work_budget& budget) {
  if (!value.isArray()) return true;
  std::set<std::string> seen;
  for (const auto& element : value.getArray()) {
    budget.spend(2);
    if (!seen.insert(canonical_text(element, budget)).second) return false;
  }
  return true;
}

}  // namespace configuration
