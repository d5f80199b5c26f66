#include "runtime/program/cli/doctor/core/wording.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

namespace troupe::cli::doctor {

std::string members_text(const std::vector<server_id>& members) {
  return (members.size() == 1 ? "member " : "members ") + joined(members, ", ", &server_id::value);
}

std::string handler_text(const quarantine& entry) {
  if (entry.handler.starts_with("a "))  // A description such as "a message", not a name.
    return formatted("the handler for {} in {}", entry.handler, entry.mount);
  return formatted("the {} {} of {}", entry.kind, entry.handler, entry.mount);
}

std::string plugin_text(const quarantine& entry) {
  return entry.plugin.empty() ? "the recipe"
                              : formatted("plugin {} {}", entry.plugin, entry.version);
}

std::vector<std::string> count_repeats(const std::vector<std::string>& texts) {
  std::vector<std::string> merged;
  for (auto text = texts.begin(); text != texts.end(); ++text) {
    if (std::find(texts.begin(), text, *text) != text) continue;
    const auto count = std::count(text, texts.end(), *text);
    merged.push_back(count == 1 ? *text : formatted("{} {}", *text, count_text(count, "time")));
  }
  return merged;
}

}  // namespace troupe::cli::doctor
