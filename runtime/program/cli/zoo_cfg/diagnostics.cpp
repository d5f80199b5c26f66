#include "runtime/program/cli/zoo_cfg/diagnostics.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::cli::zoo_cfg {

std::uint32_t diagnostics::add_source(std::string name, std::string_view text) {
  return errors_.add_source({std::move(name), std::string{text}});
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
    text += formatted(": warning: {}\n", warning.message);
  }
  return text;
}

}  // namespace troupe::cli::zoo_cfg
