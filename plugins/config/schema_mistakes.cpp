#include "schema_mistakes.hpp"

#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_type.hpp>

#include "core/schema_keywords.hpp"

namespace configuration {
namespace {

std::string advice_for_keyword(const std::string& keyword) {
  if (is_later_assertion(keyword)) return "rewrite it for draft 7";
  const std::vector<std::string> known{assertion_keywords.begin(), assertion_keywords.end()};
  if (const auto meant = troupe::sdk::nearest(keyword, known); !meant.empty())
    return troupe::formatted("did you mean \"{}\"?", meant);
  return "put a property's name below \"properties\", and begin a keyword of your own with \"x-\"";
}

}  // namespace

std::optional<std::string> first_mistake_in(const schema_info& schema) {
  for (const auto& keyword : schema.unknown_keywords) {
    if (keyword.starts_with("x-") || keyword == "id") continue;  // `id` is draft 4's `$id`.
    return troupe::formatted("the unknown keyword \"{}\" checks nothing; {}", excerpt(keyword),
                             advice_for_keyword(keyword));
  }
  if (schema.keywords_beside_ref.empty()) return std::nullopt;
  return troupe::formatted("draft 7 ignores \"{}\" beside a $ref; join them with allOf",
                           *schema.keywords_beside_ref.begin());
}

}  // namespace configuration
