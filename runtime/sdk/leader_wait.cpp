#include <troupe/sdk/leader_wait.hpp>

#include <chrono>
#include <utility>

#include <troupe/sdk/log.hpp>

namespace troupe::sdk {
namespace {

/// The part of the limit that a new connection waits. Its session's timeout is already running.
nanoseconds wait_of_new_connections(nanoseconds limit) { return limit / 3; }

}  // namespace

option_spec leader_wait::option() {
  return option_spec::duration("max_leader_wait",
                               "After this time without a leader, the server closes its client "
                               "connections, so that the clients try other members. After a third "
                               "of this time, it refuses new connections, except for diagnosis. "
                               "See also read_only_mode of gateway.zookeeper.")
      .by_default(std::chrono::milliseconds{1500})
      .between(std::chrono::milliseconds{3}, std::chrono::hours{1});
}

leader_wait::leader_wait(std::string component, const option_values& options, timers& clock,
                         std::function<void()> advanced)
    : component_(std::move(component)), limit_(options.duration("max_leader_wait")), timers_(clock),
      advanced_(std::move(advanced)) {}

void leader_wait::update(bool serving) {
  if (serving) {
    timer_.reset();
    stage_ = stage::patient;
  } else if (!timer_) {
    timer_ = timers_.after(wait_of_new_connections(limit_), [this] { advance(); });
  }
}

void leader_wait::advance() {
  if (stage_ == stage::patient) {
    stage_ = stage::refusing;
    timer_ = timers_.after(limit_ - wait_of_new_connections(limit_), [this] { advance(); });
  } else {
    stage_ = stage::closing;
    const char* const cause =
        is_recovering_ ? "this server is recovering its data, and serves when that is done"
                       : "this server has had no leader, or no proof of a quorum, for "
                         "max_leader_wait; run `troupe status`";
    log::info("clients_turned_away", {{"component", component_}, {"reason", cause}});
  }
  advanced_();
}

}  // namespace troupe::sdk
