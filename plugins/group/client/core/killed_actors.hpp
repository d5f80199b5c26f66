/// The actors that have been killed, and have not ended. A kill is a message, so it ends no actor
/// that blocks, and on CAF 0.17 none that awaits. Such an actor stays here when its partition
/// moves.
#pragma once

#include <unordered_map>

#include "effects.hpp"

namespace troupe::groups::routing {

class killed_actors {
public:
  void add(actor_ref actor, const std::string& key, duration now) {
    actors_.try_emplace(actor, victim{key, now + kill_patience});
    was_used_ = true;
  }
  void erase(actor_ref actor) { actors_.erase(actor); }

  [[nodiscard]] bool is_empty() const noexcept { return actors_.empty(); }
  [[nodiscard]] bool was_used() const noexcept { return was_used_; }
  /// Whether an actor is not stuck yet.
  [[nodiscard]] bool has_dying(duration now) const {
    return std::ranges::any_of(actors_,
                               [now](const auto& entry) { return now < entry.second.stuck_at; });
  }
  /// The keys are sorted.
  [[nodiscard]] std::vector<std::string> stuck_keys(duration now) const {
    std::vector<std::string> keys;
    for (const auto& [actor, killed] : actors_)
      if (killed.stuck_at <= now) keys.push_back(killed.key);
    std::ranges::sort(keys);
    return keys;
  }

private:
  /// An actor that outlives its kill by this time is stuck.
  static constexpr duration kill_patience{1'000};

  struct victim {
    std::string key;
    duration stuck_at;
  };
  std::unordered_map<actor_ref, victim> actors_;
  bool was_used_ = false;
};

}  // namespace troupe::groups::routing
