/// The time since an observer's copy was last current.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/metrics.hpp>

#include "actors/broadcast/core/copy_freshness.hpp"
#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// In an observer's data directory.
inline constexpr const char* last_current_file = "last-current";

/// Returns how long before `now` the copy was current, by that file. Returns nothing if the file is
/// missing or invalid, lies in the future, or describes more than the log has up to `durable`.
[[nodiscard]] std::optional<milliseconds> stored_staleness(sdk::disk& disk, wall_time now,
                                                           zxid durable);

/// Measures in elapsed time. Only the file, which carries the result across a restart, has a time
/// of the wall clock.
class observer_staleness {
public:
  explicit observer_staleness(const sdk::component_context& context);

  /// Call it once, when the history is recovered.
  void load(const zab::member& core);
  void sent(const zab::message& outgoing);
  /// Call it before the core takes the message.
  void received(const zab::member& core, server_id from, const zab::message& incoming);
  void tick(const zab::member& core);
  /// Sets the gauge, and adds an observer's facts.
  void report(const zab::member& core, std::vector<std::pair<std::string, std::string>>& facts);

private:
  static constexpr std::chrono::seconds store_interval{10};

  [[nodiscard]] bool observes(const zab::member& core) const;
  [[nodiscard]] milliseconds time_since(monotonic_time earlier) const;

  sdk::ports& ports_;
  const server_id self_;
  const sdk::gauge gauge_;
  copy_freshness freshness_;
  std::optional<monotonic_time> stored_;  ///< The time in the file.
  monotonic_time next_store_;
  std::optional<std::uint32_t> lane_;
  const std::shared_ptr<bool> is_storing_ = std::make_shared<bool>(false);
};

}  // namespace troupe::broadcast
