/// Ranges of IP addresses, which restrict the targets of health checks.
#pragma once

#include <arpa/inet.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include <troupe/base/text.hpp>

namespace services {

/// An IPv4 address is mapped into IPv6, so that both spellings fall into the same ranges.
using ip_address = std::array<std::uint8_t, 16>;

/// Returns nothing for a host name.
[[nodiscard]] inline std::optional<ip_address> parse_ip(const std::string& text) {
  if (text.find('\0') != std::string::npos) return std::nullopt;
  if (ip_address bytes{}; ::inet_pton(AF_INET6, text.c_str(), bytes.data()) == 1) return bytes;
  ip_address mapped{};
  mapped[10] = mapped[11] = 0xff;
  if (::inet_pton(AF_INET, text.c_str(), &mapped[12]) == 1) return mapped;
  return std::nullopt;
}

struct address_range {
  ip_address first{};
  unsigned prefix_bits = 0;

  /// Reads ADDRESS/BITS.
  [[nodiscard]] static std::optional<address_range> parse(const std::string& text) {
    const auto slash = text.find('/');
    const auto address = parse_ip(text.substr(0, slash));
    if (!address || slash == std::string::npos) return std::nullopt;
    const auto bits = troupe::parse_number<std::uint8_t>(text.substr(slash + 1));
    if (!bits) return std::nullopt;
    const unsigned total = *bits + (text.find(':') == std::string::npos ? 96U : 0U);
    if (total > 128) return std::nullopt;
    return address_range{*address, total};
  }

  [[nodiscard]] bool contains(const ip_address& address) const {
    for (unsigned bit = 0; bit < prefix_bits; ++bit)
      if (((first.at(bit / 8) ^ address.at(bit / 8)) & (0x80U >> (bit % 8))) != 0) return false;
    return true;
  }
};

}  // namespace services
