#include "actors/tree/core/state/distinguished_name.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

void distinguished_name(std::string_view input) {
  const auto first = input.substr(0, input.find('\n'));
  const auto second = input.substr(std::min(first.size() + 1, input.size()));
  const bool is_valid = tree::is_distinguished_name(first);
  const bool is_same = tree::is_same_name(first, second);
  TROUPE_CHECK(!is_valid || tree::is_same_name(first, first), "a name equals itself");
  TROUPE_CHECK(is_same == tree::is_same_name(second, first), "the comparison is symmetric");
  TROUPE_CHECK(!is_same || is_valid == tree::is_distinguished_name(second),
               "equal names are equally valid");
}

}  // namespace troupe::fuzz
