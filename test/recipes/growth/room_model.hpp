/// The table of docs/operate/growth.md, for the queues and topics under one quota.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include <troupe/base/time.hpp>

namespace troupe::test::growth {

/// Knows nothing of sweepers, offers or members.
struct room_model {
  /// The conditions under which data goes, from the first to the last.
  enum class goes : std::uint8_t { at_nine_tenths, when_full, last_of_all, never };
  struct queue {
    nanoseconds idle{0};
    std::uint32_t watched_at = 0;  ///< A member, or zero.

    [[nodiscard]] goes rule() const {
      if (idle >= std::chrono::hours{24})
        return watched_at != 0 ? goes::last_of_all : goes::at_nine_tenths;
      return idle >= std::chrono::minutes{10} && watched_at == 0 ? goes::when_full : goes::never;
    }
  };
  struct topic {
    std::int64_t first = 0, committed = 0, next = 0;
  };

  std::int64_t quota = 0, queue_bytes = 0, message_bytes = 0;
  std::int64_t quarter = 0;  ///< In messages.
  std::map<std::string, queue> queues = {};
  std::map<std::string, topic> topics = {};

  [[nodiscard]] goes rule(const topic& of, std::int64_t offset) const {
    if (offset >= of.committed) return goes::never;
    return offset < of.next - quarter ? goes::at_nine_tenths : goes::when_full;
  }

  /// The bytes of the data that goes under this condition, or under an earlier one.
  [[nodiscard]] std::int64_t bytes_up_to(goes condition) const {
    std::int64_t bytes = 0;
    for (const auto& [name, each] : queues)
      if (each.rule() <= condition) bytes += queue_bytes;
    for (const auto& [name, each] : topics)
      for (auto offset = each.first; offset < each.next; ++offset)
        if (rule(each, offset) <= condition) bytes += message_bytes;
    return bytes;
  }

  /// The usage above which data goes.
  [[nodiscard]] std::int64_t threshold(goes condition) const {
    return condition == goes::at_nine_tenths ? quota - quota / 10 : quota;
  }

  [[nodiscard]] bool has_due_data(std::int64_t usage) const {
    return std::ranges::any_of(
        std::initializer_list<goes>{goes::at_nine_tenths, goes::last_of_all},
        [&](goes when) { return usage > threshold(when) && bytes_up_to(when) > 0; });
  }
};

}  // namespace troupe::test::growth
