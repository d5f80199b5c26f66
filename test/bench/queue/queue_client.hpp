/// The calls of a queue or a topic as the bytes of a protocol, without any I/O.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "../load/protocol.hpp"

namespace bench {

/// One connection's state. A call appends requests to `out`, and is complete when `busy()` is false
/// again. A reply that reports a failure throws bench_error.
class queue_client {
public:
  struct delivery {
    std::string receipt, data;
  };

  virtual ~queue_client() = default;

  /// Opens a session, and creates the queue if it is missing, where the protocol needs that.
  virtual void open() {}
  virtual void put(const std::vector<std::string>& messages) = 0;
  /// Appends up to `max` messages to `taken`; none if the queue is empty.
  virtual void take(std::size_t max) = 0;
  /// Acknowledges the messages in `taken`. A queue deletes them.
  virtual void ack() = 0;
  /// Handles the first reply in `input`. Returns its size, or 0 if it is incomplete.
  virtual std::size_t receive(std::string_view input) = 0;

  [[nodiscard]] bool busy() const noexcept { return unanswered_ > 0; }

  out_bytes out;
  std::vector<delivery> taken;

protected:
  std::size_t unanswered_ = 0;  ///< The number of requests without a reply.
};

/// Troupe's HTTP API. With `request_ids`, each call has an Idempotency-Key.
std::unique_ptr<queue_client> make_http_client(bool request_ids);
/// A topic of Troupe's HTTP API. The first `take` makes the client its group's active consumer.
std::unique_ptr<queue_client> make_http_topic_client();
/// A stream of NATS JetStream with one pull consumer. A topic keeps acknowledged messages.
std::unique_ptr<queue_client> make_nats_client(std::size_t number, bool is_topic);
/// Redis Streams with one consumer group. A topic keeps acknowledged messages.
std::unique_ptr<queue_client> make_redis_client(std::string consumer, bool is_topic);
/// The client-side recipe of kazoo's LockingQueue.
std::unique_ptr<queue_client> make_zookeeper_client();

}  // namespace bench
