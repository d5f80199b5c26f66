// A member whose disk is full, or hangs. A quorum needs nobody, so this one serves on: it takes
// part in everything but counts nowhere, because it only says of what is durable that it has it. A
// leader hands over to one that can log (core/zab/member.cpp).
#include <string>

#include <troupe/base/check.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/broadcast/zab_actor.hpp"

namespace troupe::broadcast {

namespace storage = role::storage;
namespace log = sdk::log;

void zab_actor::space_changed(const storage::space_changed& message) {
  full_path_ = message.available ? std::string{} : message.path;
  if (message.available) return;  // the next tick sees to it
  log_skips_ = true;
  log::error("not_logging",
             {{"path", message.path},
              {"reason", "no space for the log; this member does not count until there is"},
              {"do", "give it what the event no_space says that it lacks; it goes on by itself"}});
  step([](zab::member& core) { core.space_changed(false); });
}

/// Also if nothing is missing: the log would skip what comes next, and then have a gap.
void zab_actor::log_again_if_possible() {
  if (!log_skips_ || !full_path_.empty() || phase_ != phase::running) return;
  if (truncating_ || completing_ || reloading_) return;  // one change of the history at a time
  log_skips_ = false;
  // Nothing is cut; but storage says what it has, and takes the rest of the epoch again.
  truncating_ = logging_again_ = true;
  storage_.send(storage::truncate{core_->log().last()});
}

void zab_actor::log_again(zxid last) {
  // What was to be appended meanwhile is in the history, too.
  behind_truncation_.clear();
  auto rest = core_->log().after(last);
  TROUPE_CHECK(rest.has_value(), "what is not durable is in memory");
  if (!rest->empty()) append_to_log({*std::move(rest), core_->log().committed()});
  if (!log_skips_) step([](zab::member& core) { core.space_changed(true); });
}

void zab_actor::leave_if_too_much_waits() {
  // Whoever catches up gets more at once than its disk takes, and serves when that has everything.
  if (phase_ != phase::running || !core_->serves()) return;
  const auto& history = core_->log();
  if (history.durable() == history.last() ||
      history.kept_bytes() <= settings_.keep_bytes + max_unlogged_bytes_)
    return;
  fail((full_path_.empty() ? "the disk does not keep up"
                           : "there is no space for the log in " + full_path_) +
       ", and more than max_unlogged_bytes wait for it: this member leaves, and the others go on. "
       "See to the disk, then start it again; it catches up by itself");
}

}  // namespace troupe::broadcast
