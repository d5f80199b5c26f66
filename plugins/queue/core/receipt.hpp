/// The two forms of a receipt: `LEASE-POSITION`, and `ID:TOKEN` from a take below feature level 4.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace queues {

/// Refers to the text from which it was parsed.
struct parsed_receipt {
  std::string_view name;                     ///< Of the lease's or the message's znode.
  std::optional<std::size_t> position = {};  ///< Set for a message in a lease.
  std::string_view token = {};               ///< Set otherwise.
};

/// The names sort by `zxid`. The time tells the takes of different histories apart.
[[nodiscard]] std::string lease_name(std::uint64_t zxid, std::int64_t time_ms);
[[nodiscard]] std::string lease_receipt(std::string_view lease, std::size_t position);
/// Returns nothing for a text of neither form. The name never contains a slash.
[[nodiscard]] std::optional<parsed_receipt> parse_receipt(std::string_view text);

}  // namespace queues
