/// The label that sends a command to the workers of one account.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

namespace troupe::cli {

/// Returns `user-ACCOUNT`, with `_` for each character that a label cannot have.
inline std::string account_label(std::string_view account) {
  constexpr std::size_t max_label_bytes = 64;
  auto label = formatted("user-{}", account).substr(0, max_label_bytes);
  std::ranges::replace_if(label, [](char c) { return !ascii::is_alnum(c) && c != '-'; }, '_');
  return label;
}

}  // namespace troupe::cli
