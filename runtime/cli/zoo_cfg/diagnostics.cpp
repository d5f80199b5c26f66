#include "runtime/cli/zoo_cfg/diagnostics.hpp"

#include <algorithm>
#include <utility>

#include "runtime/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

/// The offset at which the first password of a line starts, or the line's size.
std::size_t password_offset(std::string_view line) {
  const auto lower = lower_case(line);
  auto key = lower.size();
  for (const auto* part : {"passw", "pasw", "superdigest", "user_"})
    key = std::min(key, lower.find(part));
  const auto separator = lower.find_first_of("=: \t", key);
  return separator == std::string::npos ? line.size() : separator + 1;
}

}  // namespace

std::uint32_t diagnostics::add_source(std::string name, std::string_view text) {
  return errors_.add_source({std::move(name), mask_passwords(text)});
}

void diagnostics::error(place where, std::string message, std::string hint) {
  errors_.error(where, std::move(message), std::move(hint));
}

void diagnostics::warning(place where, std::string message) {
  warnings_.push_back({where, std::move(message), {}});
}

std::string diagnostics::warnings_text() const {
  auto sorted = warnings_;
  std::ranges::stable_sort(sorted, {}, &config::diagnostic::where);
  std::string text;
  for (const auto& warning : sorted) {
    text += errors_.source_at(warning.where.source).name;
    if (warning.where.line > 0) text += ':' + std::to_string(warning.where.line);
    text += ": warning: " + warning.message + '\n';
  }
  return text;
}

std::string mask_passwords(std::string_view text) {
  std::string masked;
  for (const auto line : split(text, "\n")) {
    const auto offset = password_offset(line);
    masked += line.substr(0, offset);
    masked += offset < line.size() ? "***\n" : "\n";
  }
  masked.pop_back();
  return masked;
}

}  // namespace troupe::cli::zoo_cfg
