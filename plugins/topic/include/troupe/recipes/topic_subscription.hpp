/// The messages of a topic as messages to an actor (docs/use/cpp-client.md).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <troupe/client/batch_limit.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/recipes/topic.hpp>

namespace troupe::topics {

/// Subscribes the requester to a topic, which need not exist yet. The requester gets each message
/// once and in order, also through leader changes. If the topic is deleted, the subscription
/// continues with the first message of the next topic with that name.
struct subscribe {
  std::string topic = {};
  std::optional<std::int64_t> offset = {};  ///< Of the first message. Default: the oldest one.
  std::uint32_t max_unhandled = 100;        ///< Bounds the deliveries in the subscriber's mailbox.
  std::string mount = {};
  std::uint64_t generation = 0;  ///< Of the delivery from which `offset` was taken.
};

struct delivery {
  std::string topic;
  std::int64_t offset = 0;
  std::string data;
  std::optional<std::chrono::system_clock::time_point> time;  ///< Of the publish.
  /// The messages before this one that the retention has deleted before they could be delivered.
  std::int64_t missed = 0;
  /// The delivered messages that a restore has lost. Their offsets repeat from this one on.
  std::int64_t lost = 0;
  std::uint64_t generation = 0;  ///< Store it with the offset, to subscribe from there again.
  /// After a subscription with an offset but no generation: the messages that it has skipped if
  /// that offset is from before a restore.
  std::int64_t reused = 0;
};

}  // namespace troupe::topics

TROUPE_SESSION_MESSAGE(troupe::topics::delivery);

namespace troupe::topics {

/// Repeats `read`, each time from the offset at which the last page has ended.
class topic_subscription final : public subscription {
public:
  explicit topic_subscription(const subscribe& request)
      : next_{.topic = request.topic,
              .offset = request.offset,
              .wait = client::batch_limit::max_wait,
              .mount = request.mount},
        max_unhandled_(request.max_unhandled) {
    next_.generation = request.generation;
  }

  call_result<encoded_call> next_call() override {
    // The session repeats a call that has failed, and does not report that.
    if (std::exchange(is_unanswered_, true)) batch_.failed();
    next_.max = batch_.clamp(max_unhandled_);
    sent_at_ = std::chrono::steady_clock::now();
    return request_traits<read>::encode(next_);
  }

  call_result<step> on_answer(const call_result<blob>& answer) override {
    auto page = answer ? request_traits<read>::decode(*answer) : answer.error();
    if (!page) return page.error();
    is_unanswered_ = false;
    // An empty page shows only that the wait is over, so the next call repeats this one.
    if (page->messages.empty() && page->missed == 0) return step{};
    next_.offset = page->next_offset;
    next_.generation = page->generation;
    missed_ += page->missed;
    lost_ += page->lost;
    reused_ += page->reused;
    step next;
    std::size_t bytes = 0;
    for (auto& received : page->messages) {
      bytes += received.data.size();
      next.messages.push_back(caf::make_message(
          delivery{next_.topic, received.offset, std::move(received.data), received.time,
                   std::exchange(missed_, 0), std::exchange(lost_, 0), page->generation,
                   std::exchange(reused_, 0)}));
    }
    batch_.arrived(next.messages.size(), bytes, std::chrono::steady_clock::now() - sent_at_);
    return next;
  }

private:
  read next_;
  std::uint32_t max_unhandled_;
  client::batch_limit batch_;
  std::chrono::steady_clock::time_point sent_at_;
  bool is_unanswered_ = false;                       ///< The last call.
  std::int64_t missed_ = 0, lost_ = 0, reused_ = 0;  ///< Not yet reported in a delivery.
};

}  // namespace troupe::topics

template <>
struct troupe::subscription_traits<troupe::topics::subscribe> {
  using type = topics::topic_subscription;
};
