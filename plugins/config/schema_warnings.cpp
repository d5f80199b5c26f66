#include "schema_warnings.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_type.hpp>

#include "core/schema_keywords.hpp"

namespace configuration {

std::vector<std::string> warnings_about(const schema_info& schema) {
  constexpr std::size_t max_warnings = 20, max_compared_keywords = 200;
  std::vector<std::string> warnings;
  for (const auto& keyword : schema.keywords_beside_ref)
    warnings.push_back(
        troupe::formatted("draft 7 ignores \"{}\" beside a $ref; join them with allOf", keyword));
  const std::vector<std::string> known{assertion_keywords.begin(), assertion_keywords.end()};
  std::size_t compared = 0;
  for (const auto& keyword : schema.unknown_keywords) {
    const auto start =
        troupe::formatted("the unknown keyword \"{}\" checks nothing; ", excerpt(keyword));
    if (is_later_assertion(keyword)) {
      warnings.push_back(start + "rewrite it for draft 7");
    } else if (keyword != "id" && ++compared <= max_compared_keywords) {  // Draft 4's `$id`.
      if (const auto meant = troupe::sdk::nearest(keyword, known); !meant.empty())
        warnings.push_back(std::string{start}.append("did you mean \"").append(meant) + "\"?");
    }
  }
  warnings.resize(std::min(warnings.size(), max_warnings));
  return warnings;
}

}  // namespace configuration
