/// Limits the memory that the tree may take.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/ids.hpp>

namespace troupe::tree {

/// Counts the growth of the transactions in flight, so that pipelined writes cannot overshoot.
class size_budget {
public:
  enum class writer : std::uint8_t {
    client,
    recipe,  ///< Gets a tenth more, so that it can finish work that it has accepted.
  };

  /// `limit` in bytes. Zero: no limit.
  explicit size_budget(std::uint64_t limit) : limit_(limit) {}

  [[nodiscard]] std::uint64_t limit() const noexcept { return limit_; }

  /// Whether a tree of `size` bytes may grow by what is in flight and by `growth`.
  [[nodiscard]] bool allows(std::uint64_t size, std::int64_t growth, writer who) const noexcept {
    if (limit_ == 0 || growth <= 0) return true;
    const auto allowed = who == writer::recipe ? limit_ + limit_ / 10 : limit_;
    return static_cast<std::int64_t>(size) + in_flight_ + growth <=
           static_cast<std::int64_t>(allowed);
  }

  void proposed(zxid at, std::int64_t growth) {
    if (limit_ == 0 || growth == 0) return;
    TROUPE_CHECK(pending_.empty() || pending_.back().first < at, "zxids are proposed in order");
    pending_.emplace_back(at, growth);
    in_flight_ += growth;
  }
  void applied(zxid at) {
    for (; !pending_.empty() && pending_.front().first <= at; pending_.pop_front())
      in_flight_ -= pending_.front().second;
  }
  void clear() {
    pending_.clear();
    in_flight_ = 0;
  }

private:
  std::uint64_t limit_;
  std::deque<std::pair<zxid, std::int64_t>> pending_;
  std::int64_t in_flight_ = 0;  ///< The sum of `pending_`.
};

}  // namespace troupe::tree
