/// The bearer tokens of the option `tokens_file`.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/result.hpp>

namespace troupe::http {

/// Parses `SCHEME:ID` with the scheme `digest`, `sasl` or `x509`. The error never quotes the text.
result<identity> parse_identity(std::string_view text);

/// Keeps only the SHA-256 of each token.
class token_table {
public:
  /// A file must be smaller than this, which is how much `troupe check` reads.
  static constexpr std::size_t max_file_bytes = 64 * 1024;
  static constexpr std::size_t min_token_bytes = 16;

  /// Each line is `TOKEN SCHEME:ID`, `sha256:HEX SCHEME:ID`, empty, or a `#` comment. An error
  /// gives the line's number and never quotes the line.
  static result<token_table> parse(std::string_view text);

  using hash = std::array<unsigned char, 32>;
  struct entry {
    hash token_hash;
    identity subject;
    bool operator==(const entry&) const = default;
  };

  /// Returns null for an unknown token. The time does not depend on the stored tokens' values.
  [[nodiscard]] const entry* find(std::string_view token) const;
  /// Whether the table has that token, for the same identity.
  [[nodiscard]] bool contains(const entry& earlier) const;
  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }

private:
  std::vector<entry> entries_;
};

}  // namespace troupe::http
