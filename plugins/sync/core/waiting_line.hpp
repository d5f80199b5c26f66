/// The order of the calls that wait for the tokens of one bucket.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace synchronization {

/// A handler does not learn that a call was cancelled. The line therefore probes: the bucket's
/// timer wakes the oldest call that still waits, and the entries in front of that call are gone.
class waiting_line {
public:
  /// A woken call has so long to run.
  static constexpr std::int64_t probe_period_ms = 500;
  /// Further calls wait without an entry, and get one when they are woken.
  static constexpr std::size_t max_entries = 10'000;

  /// The same in each run of one call.
  struct request {
    std::uint64_t session = 0, id = 0;
    std::int64_t tokens = 0;
    friend bool operator==(const request&, const request&) = default;
  };

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }

  /// Returns the tokens that older calls still wait for.
  [[nodiscard]] std::int64_t tokens_ahead_of(const request& call, std::int64_t now_ms) const {
    std::int64_t tokens = 0;
    for (const auto& older : entries_) {
      if (older.call == call) break;
      if (older.deadline_ms > now_ms) tokens += older.call.tokens;
    }
    return tokens;
  }

  /// Appends a call. A call that is already in line keeps its place and its deadline.
  void wait(const request& call, std::int64_t deadline_ms) {
    if (const auto own = std::ranges::find(entries_, call, &entry::call); own != entries_.end())
      own->has_run = true;
    else if (entries_.size() < max_entries)
      entries_.push_back({call, deadline_ms});
  }

  /// An expired entry stays until the probe ends, because that may have woken only this call.
  void leave(const request& call) {
    const auto own = std::ranges::find(entries_, call, &entry::call);
    if (own != entries_.end()) *own = entry{};
  }

  /// Ends a probe whose time is over, and starts the next. The caller must wake the oldest call.
  void probe(std::int64_t now_ms) {
    if (probed_at_ms_) {
      if (now_ms < *probed_at_ms_ + probe_period_ms) return;
      entries_.erase(entries_.begin(), std::ranges::find(entries_, true, &entry::has_run));
    }
    std::erase_if(entries_, [&](const entry& waiter) { return waiter.deadline_ms <= now_ms; });
    for (auto& waiter : entries_)
      waiter.has_run = false;
    probed_at_ms_ = now_ms;
  }

private:
  struct entry {
    request call;
    std::int64_t deadline_ms = 0;
    bool has_run = true;  ///< Since the probe began.
  };

  std::vector<entry> entries_;  ///< Oldest first.
  std::optional<std::int64_t> probed_at_ms_;
};

}  // namespace synchronization
