/// Joins that wait for the leading tree.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include <troupe/base/check.hpp>

#include "actors/broadcast/core/zab/messages.hpp"

namespace troupe::broadcast {

/// Holds a join until the tree has answered all batches that it was sent before. The writes that
/// the learner forwarded earlier are then in the history with which the leader synchronises it.
class join_queue {
public:
  /// The number of the next batch for the tree. The first is 1.
  [[nodiscard]] std::uint64_t next_batch() const noexcept { return sent_ + 1; }
  void batch_sent() noexcept { ++sent_; }
  /// Returns the number of the batch that the tree has answered.
  std::uint64_t batch_answered() noexcept {
    TROUPE_CHECK(answered_ < sent_, "the tree answers each batch once");
    return ++answered_;
  }

  void hold(server_id from, zab::message join) { held_.push_back({sent_, from, std::move(join)}); }
  void drop(server_id from) {
    std::erase_if(held_, [&](const entry& held) { return held.from == from; });
  }
  /// Calls `admit(from, join)` for each join that has waited long enough, oldest first.
  template <class Admit>
  void release(Admit admit) {
    while (!held_.empty() && held_.front().batch <= answered_) {
      auto next = std::move(held_.front());
      held_.pop_front();
      admit(next.from, std::move(next.join));
    }
  }

private:
  struct entry {
    std::uint64_t batch = 0;  ///< The join waits for the answer to this batch.
    server_id from;
    zab::message join;
  };

  std::uint64_t sent_ = 0;
  std::uint64_t answered_ = 0;  ///< At most `sent_`.
  std::deque<entry> held_;      ///< Ascending by batch.
};

}  // namespace troupe::broadcast
