/// How long a gateway keeps its clients while its server has no leader.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include <troupe/base/time.hpp>
#include <troupe/sdk/options.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

/// Clients ride out a quick election on their connection. After that they must try other members,
/// or their sessions expire although a quorum serves.
class leader_wait {
public:
  enum class stage : std::uint8_t {
    patient,   ///< The server serves, or has only just lost its leader.
    refusing,  ///< The gateway closes connections that have no session.
    closing,   ///< The gateway closes all client connections.
  };

  /// The reason that a gateway gives for a connection that it closes.
  static constexpr const char* reason = "this server has no leader; try another member";
  /// The option `max_leader_wait`, which the constructor reads.
  static option_spec option();

  /// Calls `advanced` on the reactor's thread when `current` has become a later stage.
  leader_wait(std::string component, const option_values& options, timers& clock,
              std::function<void()> advanced);

  /// Call with each change of the server's state. Serving resets the stage at once.
  void update(bool serving);
  /// Takes `serving_changed::is_recovering`, which selects the reason in the log.
  void set_recovering(bool value) noexcept { is_recovering_ = value; }
  /// Cancels the timer. Call when the actor exits.
  void stop() noexcept { timer_.reset(); }
  [[nodiscard]] stage current() const noexcept { return stage_; }

private:
  void advance();

  std::string component_;
  nanoseconds limit_;
  timers& timers_;
  std::function<void()> advanced_;
  stage stage_ = stage::patient;
  bool is_recovering_ = false;
  timer timer_;  ///< Null exactly while the server serves, and before the first update.
};

}  // namespace troupe::sdk
