// Disks that are full for a while, and what becomes of their logs: as the storage and log_feed.cpp
// have it.
#include <algorithm>
#include <utility>

#include "test/simulation/zab/ensemble.hpp"

namespace troupe::test::zab {

namespace effect = core::effect;

void ensemble::change_space(server& one) {
  one.full = !one.full && random_.chance(1, 2);
  if (!one.full) return;  // its next tick sees to it
  say("full " + std::to_string(one.id.value));
  // It is noticed now, or when something does not fit.
  if (!one.process || random_.chance(1, 2)) return;
  run_out_of_space(one);
  act(one);
}

/// What waits for the log is discarded, and so is what comes before it is told where to go on.
void ensemble::run_out_of_space(server& one) {
  if (one.starved) return;
  one.skips = one.starved = true;
  if (one.process) one.process->space_changed(false);
}

void ensemble::log_again_if_possible(server& one) {
  const auto changes_history = [](const request& any) {
    return std::holds_alternative<effect::truncate>(any) ||
           std::holds_alternative<effect::install_end>(any);
  };
  if (!one.starved || one.full ||
      std::any_of(one.requests.begin(), one.requests.end(), changes_history))
    return;
  one.starved = false;
  const auto& log = one.process->log();
  const bool forgets = options_.planted == bug::gap_acknowledged ||
                       (options_.planted == bug::skipped_for_ever && log.durable() == log.last());
  if (!forgets) append_what_was_skipped(one);
  one.process->space_changed(true);
  act(one);
}

void ensemble::append_what_was_skipped(server& one) {
  one.skips = false;
  // What is on its way to the log is in the history, too.
  std::erase_if(one.requests,
                [](const request& any) { return std::holds_alternative<effect::append>(any); });
  const auto& log = one.process->log();
  auto rest = log.after(one.disk.empty() ? zxid{} : one.disk.back().zxid);
  if (!rest) return violated("what is not durable is not in memory any more");
  if (rest->empty()) return;
  ++counts_.logged_again;
  one.requests.emplace_back(effect::append{*std::move(rest), log.committed()});
}

}  // namespace troupe::test::zab
