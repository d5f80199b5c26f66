/// Decides when the rules of one named receiver may post, and which of them share a request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace triggers {

/// Status 429 pauses all rules, which then post one at a time until none waits. Rules that can
/// share a request get one request a second. A new leader starts with an empty queue.
class receiver_queue {
public:
  /// A rule that waits already keeps its place.
  void add(const std::string& rule, bool can_share);
  /// Removes the rules of the next request, which must end with `finish` or `finish_limited`.
  /// Returns none if no request may begin now.
  [[nodiscard]] std::vector<std::string>
  take(std::int64_t now_ms, const std::function<bool(const std::string&)>& is_idle);
  void finish(bool is_delivered);
  /// Returns whether the refusal costs an attempt, which it does after an hour without a delivery.
  [[nodiscard]] bool finish_limited(std::int64_t now_ms, std::int64_t retry_after_ms);
  /// Whether a 429 holds back all rules.
  [[nodiscard]] bool is_paused(std::int64_t now_ms) const { return now_ms < paused_until_ms_; }
  void end_pause(std::int64_t now_ms);
  /// Returns the time until `take` is worth another call, or zero if waiting changes nothing.
  [[nodiscard]] std::int64_t pause_ms(std::int64_t now_ms) const;

private:
  std::list<std::string> order_;
  std::map<std::string, bool> can_share_;  ///< Of the rules in `order_`.
  std::size_t in_flight_ = 0;
  bool is_serial_ = false;
  std::int64_t paused_until_ms_ = 0, next_shared_ms_ = 0;
  std::optional<std::int64_t> limited_since_ms_;  ///< The first 429 since the last delivery.
};

}  // namespace triggers
