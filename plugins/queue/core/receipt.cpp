#include "core/receipt.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "core/message_names.hpp"

namespace queues {

std::string lease_name(std::uint64_t zxid, std::int64_t time_ms) {
  std::string name;
  append_number(name, zxid, zxid_digits);
  name += '-';
  append_number(name, static_cast<std::uint64_t>(time_ms));
  return name;
}

std::string lease_receipt(std::string_view lease, std::size_t position) {
  std::string text;
  text.reserve(lease.size() + 4);
  text.append(lease).push_back('-');
  append_number(text, position);
  return text;
}

std::optional<parsed_receipt> parse_receipt(std::string_view text) {
  if (std::ranges::all_of(text, [](char c) { return c == '-' || (c >= '0' && c <= '9'); })) {
    const auto dash = text.rfind('-');
    const auto position = troupe::parse_number<std::size_t>(text.substr(dash + 1));
    if (text.find('-') != zxid_digits || dash == zxid_digits || !position) return std::nullopt;
    return parsed_receipt{.name = text.substr(0, dash), .position = position};
  }
  const auto colon = text.rfind(':');
  if (colon == text.npos || colon == 0 || text.find('/') != text.npos) return std::nullopt;
  return parsed_receipt{.name = text.substr(0, colon), .token = text.substr(colon + 1)};
}

}  // namespace queues
