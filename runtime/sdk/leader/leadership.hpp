/// Whether a recipe serves, and the watches that it needs for that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include <troupe/base/operation.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk::leader {

enum class lead_state : std::uint8_t {
  following,  ///< This server does not lead. Calls are refused.
  starting,   ///< Calls are queued until the mount's watch is set and the restore hook is done.
  serving,    ///< Handlers and hooks run.
  halted,     ///< A fault has stopped the recipe for this term. Only essential methods run.
};

/// Goes from `following` through `starting` to `serving` or `halted`, and from any state back.
class leadership {
public:
  /// One period of `serving` or `halted`. Work that can outlast the term holds it.
  struct term {
    bool lasts = false;
    zxid seen;  ///< The newest state that the recipe has seen.
  };
  /// Sends a read as the server, and returns the token of its answer.
  using reader = std::function<std::uint64_t(read_op)>;

  leadership(std::string mount, sdk::timers& timers, reader read)
      : mount_(std::move(mount)), timers_(timers), read_(std::move(read)) {}

  /// Requests the mount's watch.
  void start();
  /// Takes the answer to any read. Returns true if the watch is set, and `begin_term` must follow.
  [[nodiscard]] bool watch_answered(std::uint64_t token, error_code error);
  void begin_term(bool halted);
  /// Removes the watches of a term. Returns the previous state.
  lead_state step_down();
  /// The actor ends, and sends nothing more.
  void exit();

  /// Replaces the watched subtrees outside the mount.
  void watch_subtrees(std::set<std::string> paths);
  void saw(zxid state) noexcept { term_->seen = std::max(term_->seen, state); }

  [[nodiscard]] lead_state state() const noexcept { return state_; }
  [[nodiscard]] bool leads() const noexcept {
    return state_ == lead_state::serving || state_ == lead_state::halted;
  }
  [[nodiscard]] zxid seen() const noexcept { return term_->seen; }
  /// The present term, or the one that has ended last.
  [[nodiscard]] std::shared_ptr<const term> latest_term() const noexcept { return term_; }

private:
  void request_watch();

  const std::string mount_;
  sdk::timers& timers_;
  const reader read_;
  lead_state state_ = lead_state::following;
  std::shared_ptr<term> term_ = std::make_shared<term>();
  std::uint64_t watch_token_ = 0;   ///< Of the newest request for the mount's watch.
  timer retry_;                     ///< Runs only while `starting`.
  std::set<std::string> subtrees_;  ///< None is at or below the mount.
};

}  // namespace troupe::sdk::leader
