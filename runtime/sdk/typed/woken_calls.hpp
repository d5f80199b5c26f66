/// Runs the calls that one change has woken, in slices.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include <troupe/base/blob.hpp>
#include <troupe/base/round_robin_queue.hpp>

#include "runtime/sdk/typed/decider.hpp"

namespace troupe::sdk::typed {

/// The calls of one znode run in their order, and the znodes take turns.
///
/// A call whose results can be large weighs a quarter of a slice. Calls with results of a fixed
/// size weigh little, so the waiters of a latch all run before the first of them can delete it.
class woken_calls {
public:
  /// `run` submits the decision of a call, or returns false if the call has ended.
  woken_calls(decider& actor, std::function<bool(std::uint64_t)> run)
      : actor_(actor), run_(std::move(run)) {}

  /// `results` are those of the call's last run.
  void add(const std::string& path, std::uint64_t call, const blob& results) {
    if (queued_.empty() && in_flight_.empty()) spent_ = 0;
    queued_.push(path, {call, has_fixed_size(results.view()) ? 1 : slice_weight / 4});
    advance();
  }

  /// Reports the end of a decision. Calls that were not woken are ignored.
  void finished(std::uint64_t call) {
    const auto entry = in_flight_.extract(call);
    if (entry.empty()) return;
    weight_in_flight_ -= entry.mapped();
    advance();
  }

private:
  /// Bounds the time for which handlers keep the event loop from its sockets.
  static constexpr std::size_t slice_weight = 1024;
  /// Bounds the memory of results, which are not shared until their decision has ended.
  static constexpr std::size_t max_weight_in_flight = 4 * slice_weight;

  /// Whether a flat Cap'n Proto message has one segment, and a root struct without pointers.
  static bool has_fixed_size(std::string_view message) {
    constexpr std::size_t pointer_count = 14;  // The offset of this field of the root pointer.
    return message.size() >= pointer_count + 2 && message[0] == 0 && message[pointer_count] == 0 &&
           message[pointer_count + 1] == 0;
  }

  void advance() {
    while (!next_slice_ && !queued_.empty() && weight_in_flight_ < max_weight_in_flight) {
      const auto [call, weight] = queued_.pop();
      if (!run_(call)) continue;
      const bool is_new = in_flight_.emplace(call, weight).second;
      TROUPE_CHECK(is_new, "a call has one decision at a time");
      weight_in_flight_ += weight;
      spent_ += weight;
      if (spent_ < slice_weight) continue;
      next_slice_ = actor_.start_timer(nanoseconds{0}, [this] {
        next_slice_.reset();
        spent_ = 0;
        advance();
      });
    }
  }

  decider& actor_;
  const std::function<bool(std::uint64_t)> run_;
  /// Calls with their weights, by the path that woke them.
  round_robin_queue<std::string, std::pair<std::uint64_t, std::size_t>> queued_;
  std::map<std::uint64_t, std::size_t> in_flight_;  ///< The weights, by call.
  std::size_t weight_in_flight_ = 0;                ///< The sum over `in_flight_`.
  std::size_t spent_ = 0;                           ///< The weight started in the current slice.
  timer next_slice_;                                ///< Set while the current slice is used up.
};

}  // namespace troupe::sdk::typed
