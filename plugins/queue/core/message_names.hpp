/// What kazoo and Curator encode in the name of a message's znode.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace queues {

/// Curator's `DistributedDelayQueue` names a message `queue-|TIME|SEQUENCE`. TIME is in
/// milliseconds since the Unix epoch, and has 11 hexadecimal digits from 2004 to 2527.
inline constexpr std::string_view curator_delay_prefix = "queue-|";
inline constexpr std::int64_t max_curator_delay_ms = std::int64_t{10} * 365 * 24 * 60 * 60 * 1000;

/// Returns the time at which the message is due, if that is within ten years after `now_ms`. The
/// bound matters because a `DistributedIdQueue` has any text in the place of TIME.
[[nodiscard]] std::optional<std::int64_t> pending_curator_delay(std::string_view name,
                                                                std::int64_t now_ms);
/// Returns a text that sorts between the messages that are due at `now_ms` and the later ones.
[[nodiscard]] std::string behind_curator_delays(std::int64_t now_ms);

/// Returns `entry-PRIORITY-` of a name in kazoo's format, and otherwise an empty text.
[[nodiscard]] std::string_view priority_prefix(std::string_view name);
/// Returns a text that sorts behind all names with the priority of `name`, and before all later
/// names. For a name without a priority, that is the name itself.
[[nodiscard]] std::string behind_priority(std::string_view name);

inline constexpr std::size_t zxid_digits = 19;

/// Appends a decimal number, with leading zeros up to `min_digits`.
void append_number(std::string& text, std::uint64_t number, std::size_t min_digits = 1);

/// Returns the zxid of the put that has made an id. The ids of ZooKeeper clients have none.
[[nodiscard]] std::optional<std::uint64_t> zxid_in_id(std::string_view id);

}  // namespace queues
