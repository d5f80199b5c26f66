// A member whose process stood still. The others may have given it up meanwhile, and may be about
// to end the sessions of its clients. What they said before waits in the sockets, and would make it
// believe for another `sync_limit` that it is still with them.
#include <chrono>
#include <utility>

#include <troupe/sdk/log.hpp>

#include "actors/broadcast/zab_actor.hpp"

namespace troupe::broadcast {

/// What a leader allows for: a pause, and then the time in which a server notices that it is cut
/// off.
nanoseconds zab_actor::longest_unnoticed() const noexcept { return 2 * settings_.sync_limit; }

/// A leader has more time, because the next one begins to count only when it is elected.
nanoseconds zab_actor::longest_pause() const noexcept {
  return serving_.leads ? settings_.sync_limit : settings_.sync_limit / 2;
}

void zab_actor::begin_watching_pauses() {
  // Nobody can have gone on without one that is a quorum by itself.
  if (!core_->members().is_dynamic() && settings_.voters.is_quorum(std::vector{server_})) return;
  serves_until_ = std::make_shared<std::atomic<monotonic_time>>();
  stood_still_ = false;
  note_time(stepped_);
}

void zab_actor::note_time(monotonic_time now) {
  const auto pause = now - std::exchange(stepped_, now);
  if (!serves_until_ || stood_still_) return;
  if (pause <= longest_pause()) {
    // A tick longer: gateways read the clock at other moments, and must not wait for a message
    // that never comes.
    serves_until_->store(now + longest_pause() + tick_interval(), std::memory_order_relaxed);
    return;
  }
  stood_still_ = true;
  sdk::log::warning(
      "stood_still",
      {{"for_ms", std::chrono::duration_cast<milliseconds>(pause).count()},
       {"effect", "this server looks for its leader anew; its clients wait"},
       {"do", "find out what held up the process or its machine, or raise sync_limit"}});
}

/// At a tick, not at once: if it was the tree that took so long, what that has prepared gets into
/// the log first. A leader that is elected for good would prepare it again and again otherwise.
void zab_actor::resign_if_stood_still(zab::member& core) const {
  if (serves_until_ && stood_still_) core.resign("it stood still for too long");
}

}  // namespace troupe::broadcast
