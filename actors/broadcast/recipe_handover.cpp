#include "actors/broadcast/recipe_handover.hpp"

#include <algorithm>
#include <map>

#include <troupe/sdk/log.hpp>

namespace troupe::broadcast {
namespace {

/// Returns the mounts that a handover would bring into service, or none if it would lose one.
std::vector<std::string> mounts_gained(const std::map<std::string, sdk::own_mount>& own,
                                       const sdk::member_mounts& heir) {
  std::vector<std::string> gained;
  for (const auto& [path, mount] : own) {
    const auto offer = heir.mounts.find(path);
    if (offer == heir.mounts.end() || offer->second.type != mount.type) return {};
    // A new leader may not have read the stored version yet.
    const auto needed = std::max(mount.stored, mount.supported);
    const bool serves = offer->second.ready && offer->second.supported >= needed;
    if (!serves && !mount.is_outdated()) return {};
    if (serves && mount.is_outdated()) gained.push_back(path);
  }
  for (const auto& [path, offer] : heir.mounts)
    if (offer.ready && !own.contains(path)) gained.push_back(path);
  return gained;
}

}  // namespace

void recipe_handover::tick(zab::member& core, bool is_busy, monotonic_time now) {
  const auto ensemble = core.look_around();
  if (!ensemble.logs) withdrew(now);
  if (is_busy || !core.leads() || core.hands_over() || core.members().has_pending()) return;
  const auto due = take_due(ensemble, now);
  if (!due) return;
  sdk::log::info("recipe_handover", {{"to", due->heir.value}, {"mount", due->mount}});
  core.hand_over("the leader cannot serve the mount " + due->mount, due->heir);
}

std::optional<recipe_handover::plan> recipe_handover::take_due(const zab::overview& ensemble,
                                                               monotonic_time now) {
  if (!board_ || ensemble.pinned_leader || now < next_attempt_) return std::nullopt;
  const auto own = board_->own();
  const auto others = board_->others();
  std::optional<plan> best;
  std::size_t max_gain = 0;
  for (const auto& learner : ensemble.learners) {
    const auto other = others.find(learner.server);
    const bool can_lead = learner.votes && learner.synced && learner.responsive && learner.may_lead;
    if (!can_lead || other == others.end() || !other->second.is_current) continue;
    const auto gained = mounts_gained(own, other->second);
    if (gained.size() <= max_gain) continue;
    max_gain = gained.size();
    best = plan{learner.server, gained.front()};
  }
  if (!best) return std::nullopt;
  // An attempt whose heir has led for a while was no failure.
  if (now - next_attempt_ > std::max(delay_, 2 * decline_time)) delay_ = {};
  delay_ = std::clamp(2 * delay_, first_delay, max_delay);
  next_attempt_ = now + delay_;
  return best;
}

void recipe_handover::add_facts(std::vector<std::pair<std::string, std::string>>& facts) const {
  if (!board_) return;
  const auto own = board_->own();
  std::map<std::string, std::string> found;
  for (const auto& [id, other] : board_->others()) {
    if (!other.is_current) found.emplace("mounts_unknown", std::to_string(id.value));
    for (const auto& [path, offer] : other.mounts)
      if (other.is_current && !own.contains(path))
        found.emplace("lacks_mount:" + path, std::to_string(id.value));
  }
  facts.insert(facts.end(), found.begin(), found.end());
}

}  // namespace troupe::broadcast
