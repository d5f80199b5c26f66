/// A message, and the record that holds it in a private znode of its own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/queue.capnp.h"
#include "settings.hpp"

namespace queues {

/// A message has exactly one znode, below the parent of its state, unless a lease holds it. Ready
/// messages are in the format of kazoo or Curator, whose clients take them directly. The others are
/// private records.
enum class state : std::uint8_t { ready, in_flight, delayed, blocked, dead };

/// Set while a message is in flight.
struct delivery_info {
  consumer_id consumer = {};
  std::int64_t taken_at_ms = 0;
  std::int64_t deadline_ms = 0;  ///< Elapsed time.
  bool shows_data = false;       ///< Every reader of the queue could read the ready message.
};

struct message {
  std::string id;
  std::string data = {};
  std::string group = {};
  std::string reason = {};  ///< Why the last delivery has failed.
  std::string timer = {};   ///< Ends the delay or the visibility timeout, outside a lease.
  std::uint32_t deliveries = 0;
  std::int64_t put_at_ms = 0;
  std::int64_t due_at_ms = 0;       ///< Elapsed time.
  std::int64_t expires_at_ms = 0;   ///< Elapsed time. Zero: never.
  std::uint64_t token = 0;          ///< The zxid of the take, while in flight outside a lease.
  troupe::session_id session = {};  ///< If set, its end returns the message.
  bool is_corrupt = false;  ///< Its znode holds no valid record, and `data` is what it holds.
  delivery_info delivery = {};
  std::uint8_t losses = 0;  ///< The deliveries that ended with a reason of `is_loss`, up to 2.
  bool is_purged = false;   ///< Only `id` is set. The clean-up has not yet deleted its znode.
};

/// These two reasons are part of the format. The leaders of all releases write them.
inline constexpr std::string_view timeout_reason = "the visibility timeout has passed";
inline constexpr std::string_view session_end_reason = "the consumer's session has ended";

[[nodiscard]] inline bool is_loss(std::string_view reason) {
  return reason == timeout_reason || reason == session_end_reason;
}

/// One loss usually comes from a restart of the consumer, and not from the message. Leaders before
/// release 0.5.0 do not count, so the messages that they return are always taken alone.
[[nodiscard]] inline bool is_taken_alone(const message& ready) {
  return is_loss(ready.reason) && ready.losses != 1;
}

/// Returns nothing if the record is corrupt.
[[nodiscard]] std::optional<message> decode_message(const troupe::blob& record);
/// Stands for a corrupt record, so that its bytes can become a dead letter.
[[nodiscard]] message corrupt_message(std::string id, std::string_view record,
                                      std::int64_t put_at_ms);
void write_message(sdk::txn& txn, const sdk::znode& node, const message& stored, bool with_data);

[[nodiscard]] delivery_info decode_delivery(troupe::api::queues::StoredDelivery::Reader stored);
void encode_delivery(const delivery_info& from, troupe::api::queues::StoredDelivery::Builder to);

}  // namespace queues
