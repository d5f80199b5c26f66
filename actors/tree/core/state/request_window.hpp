/// What a session remembers of its last requests, so that a retry gets the first one's answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include <troupe/base/txn.hpp>

namespace troupe::tree {

/// A write that was applied, under the number that its client gave it.
struct remembered_request {
  std::uint64_t id = 0;
  zxid at;
  bool is_multi = false;
  std::vector<write_result> results;
  /// A measure for the memory of all this that is the same on every server.
  std::size_t weight = 0;
};

/// How heavy the answer of a transaction is.
std::size_t weight_of(const txn& decided);

/// The newest requests of a session, in the order of their transactions. Replicated: every server
/// has the same, and they are part of digest and snapshot. So the limits are part of the format.
class request_window {
public:
  static constexpr std::size_t most_requests = 128;
  static constexpr std::size_t most_weight = 64 * 1024;

  /// Adds the newest. The oldest go until the limits hold, but never the newest; `forgotten` is
  /// called with each of them.
  template <class F>
  void add(remembered_request newest, F forgotten) {
    weight_ += newest.weight;
    requests_.push_back(std::move(newest));
    while (requests_.size() > most_requests || (weight_ > most_weight && requests_.size() > 1)) {
      forgotten(requests_.front());
      weight_ -= requests_.front().weight;
      requests_.pop_front();
    }
  }

  /// Null if it is not remembered.
  [[nodiscard]] const remembered_request* find(std::uint64_t id) const noexcept;
  /// Zero if there is none.
  [[nodiscard]] std::uint64_t newest_id() const noexcept {
    return requests_.empty() ? 0 : requests_.back().id;
  }
  [[nodiscard]] const std::deque<remembered_request>& all() const noexcept { return requests_; }

private:
  std::deque<remembered_request> requests_;
  std::size_t weight_ = 0;
};

}  // namespace troupe::tree
