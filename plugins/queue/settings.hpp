/// The options, counters and index of one mount, which all its handlers share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include <troupe/base/time.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/txn.hpp>

#include "activity_log.hpp"
#include "holder_index.hpp"

namespace queues {

namespace sdk = troupe::sdk;

/// Messages that one call may put, take, acknowledge or move.
inline constexpr std::size_t max_batch = 500;
/// The largest message, and the data that one call returns. A znode holds a little more.
inline constexpr std::size_t max_data_bytes = std::size_t{1000} << 10U;
/// The longest name of a group, `dedup_id` or reason.
inline constexpr std::size_t max_text_bytes = 256;
inline constexpr std::uint16_t default_priority = 100;

struct settings {
  bool curator = false;  ///< The format of ready messages is Curator's instead of kazoo's.
  std::uint64_t max_queues = 0, max_messages = 0, max_message_bytes = 0, max_deliveries = 0;
  troupe::milliseconds visibility{}, dedup_window{};
  sdk::counter put, duplicate, delivered, acked, returned, released, dead, expired;
  std::shared_ptr<holder_index> holders = std::make_shared<holder_index>();
  std::shared_ptr<activity_log> activity = std::make_shared<activity_log>();
};

using shared_settings = std::shared_ptr<const settings>;

[[nodiscard]] inline sdk::shared_limit queue_limit(const sdk::txn& txn, const settings& options) {
  return {"max_queues", options.max_queues, txn.mount(), txn.mount()};
}

}  // namespace queues
