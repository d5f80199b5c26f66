#include "actors/tree/room_monitor.hpp"

#include <troupe/base/health.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/removable_metrics.hpp>

namespace troupe::tree {
namespace {

void add_removal_finding(const health::recipe_finding& kind, std::vector<std::string> limits,
                         std::vector<std::pair<std::string, std::string>>& facts) {
  constexpr std::size_t max_named = 10;
  health::add_finding(facts, kind, limits.size());
  if (limits.size() > max_named) limits.resize(max_named);
  if (!limits.empty())
    facts.emplace_back(std::string{sdk::finding_detail_prefix} + kind.name, joined(limits, ", "));
}

}  // namespace

void room_monitor::log(removal_history& removals, monotonic_time now) {
  if (!removals.has_unlogged() || !lines_.take(now)) return;
  for (const auto& [why, batch] : removals.take_unlogged()) {
    if (why.second) {
      sdk::log::warning("watched_objects_removed",
                        {{"limit", why.first},
                         {"objects", joined(batch.paths, ", ")},
                         {"left_out", batch.left_out},
                         {"do", "restart the clients that watch them, and raise the limit"}});
    } else {
      sdk::log::info("idle_data_removed", {{"limit", why.first},
                                           {"objects", joined(batch.paths, ", ")},
                                           {"left_out", batch.left_out}});
    }
  }
}

void add_room_findings(const removal_history& removals, wall_time elapsed,
                       std::vector<std::pair<std::string, std::string>>& facts) {
  add_removal_finding(
      {"quota_idle_data_removed", "limits that remove idle objects or consumed messages",
       "no action is needed, unless new consumer groups need old messages; then raise the limit"},
      removals.recent_limits(false, elapsed), facts);
  add_removal_finding(
      {"quota_watched_object_removed", "full limits that remove objects with watches",
       "find the objects in the log event watched_objects_removed, restart the clients that watch "
       "them, and raise the limit"},
      removals.recent_limits(true, elapsed), facts);
}

}  // namespace troupe::tree
