#include "runtime/server/compose/members/own_report.hpp"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/text_hash.hpp>

namespace troupe::compose {
namespace {

std::string bounded_text(const std::string& text) {
  if (text.size() <= max_report_text_bytes) return text;
  const auto ending = formatted("... (hash {})", text_hash(text));
  auto kept = max_report_text_bytes - ending.size();
  while (kept > 0 && (static_cast<unsigned char>(text[kept]) & 0xc0U) == 0x80U)
    --kept;  // Does not cut a UTF-8 character in two.
  return text.substr(0, kept) + ending;
}

/// Counts an upper bound of the encoded size.
class report_budget {
public:
  /// Returns whether the texts fit. Each has a pointer, a terminator and padding.
  bool take(std::initializer_list<std::string_view> texts, std::size_t bytes = 0) {
    for (const auto text : texts)
      bytes += text.size() + 16;
    if (bytes > left_) return false;
    left_ -= bytes;
    return true;
  }

  /// Appends the values that fit, and returns whether all did.
  bool append(member_report::values& to, const member_report::values& values) {
    const auto expected = to.size() + values.size();
    for (const auto& [name, value] : values) {
      std::pair entry{bounded_text(name), bounded_text(value)};
      if (take({entry.first, entry.second})) to.push_back(std::move(entry));
    }
    return to.size() == expected;
  }

private:
  std::size_t left_ = member_report::max_bytes - 1024;  ///< The rest is for the root and version.
};

/// A component's own fields and the headers of its two lists.
constexpr std::size_t component_overhead_bytes = 64;

std::string value_named(const role::overview::values& values, const std::string& name) {
  const auto found = std::ranges::find(values, name, &role::overview::values::value_type::first);
  return found == values.end() ? std::string{} : found->second;
}

member_report::component summary_of(const role::overview::component& from) {
  member_report::component summary{bounded_text(from.name), bounded_text(from.type),
                                   bounded_text(from.role), bounded_text(from.plugin)};
  if (from.role == "recipe") {
    summary.mount = bounded_text(value_named(from.options, "mount"));
    summary.schema_hash = bounded_text(value_named(from.facts, "schema_hash"));
  }
  summary.ready = from.ready;
  summary.answered = from.answered;
  summary.restarts = from.restarts;
  return summary;
}

}  // namespace

member_report report_from(const role::overview::report& overview) {
  member_report report{bounded_text(value_named(overview.versions, "troupe"))};
  report_budget budget;
  report.truncated = !budget.append(report.plugins, overview.plugins);
  for (const auto& from : overview.components) {
    auto summary = summary_of(from);
    if (!budget.take({summary.name, summary.type, summary.role, summary.plugin, summary.mount,
                      summary.schema_hash},
                     component_overhead_bytes)) {
      report.truncated = true;
      break;
    }
    if (!budget.append(summary.options, from.agreed_options)) report.truncated = true;
    report.components.push_back(std::move(summary));
  }
  budget.append(report.status, {{"ready", overview.ready ? "true" : "false"},
                                {"uptime_ms", std::to_string(overview.uptime.count())}});
  budget.append(report.status, overview.status);
  // The names of objects come last, so that they displace no finding.
  for (const bool objects : {false, true}) {
    for (std::size_t i = 0; i < report.components.size(); ++i) {
      auto facts = overview.components[i].facts;
      std::erase_if(facts, [objects](const auto& fact) {
        return fact.first.starts_with(health::object_fact_prefix) != objects;
      });
      budget.append(report.components[i].status, facts);
    }
  }
  return report;
}

}  // namespace troupe::compose
