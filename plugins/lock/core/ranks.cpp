#include "core/ranks.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/folders.hpp"
#include "core/release.hpp"
#include "core/sharing.hpp"
#include "core/znode_creation.hpp"

namespace locks {

namespace {

void note(troupe::decision_tree& tree, const std::string& path, std::int32_t place,
          std::int32_t priority) {
  set_content(tree, path, to_text(token_floor::above_all(place, priority)));
}

std::int32_t place_of(dialect how, const std::string& node) {
  return parse_claim(how, troupe::base_name(node))->sequence;
}

/// The claim of the best candidate; null if nobody may lead.
const claim* best_of(troupe::tree_view& tree, const claims& queue, const candidates& from) {
  const claim* best = nullptr;
  std::int32_t highest = 0;
  for (const auto& one : queue.all()) {
    const auto found = from.find(one.name);
    if (found == from.end()) continue;
    const auto& as = found->second;
    if (best != nullptr && as.priority <= highest) continue;
    if (!is_eligible(tree, as)) continue;
    best = &one;
    highest = as.priority;
  }
  return best;
}

}  // namespace

bool is_ranked(troupe::tree_view& tree, const std::string& path) {
  const auto floor = floor_of(tree, path);
  return floor && floor->is_above_all();
}

bool is_eligible(troupe::tree_view& tree, const candidacy& as) {
  return as.eligible_if.empty() || tree.node(as.eligible_if);
}

std::optional<refusal> cannot_rank(troupe::decision_tree& tree, const std::string& path,
                                   const claims& queue) {
  if (is_ranked(tree, path)) return std::nullopt;
  for (const auto& one : queue.all()) {
    // Several may have it together, of whom the election would know one.
    if (one.parsed.kind == claim_kind::read)
      return refusal{refusal_kind::wrong_kind,
                     troupe::formatted("{} is used as a read/write lock by {}: use another path",
                                       path, one.name)};
    if (!one.holds && !is_native(one.parsed.id))
      return refusal{refusal_kind::foreign_waits,
                     below(path, one.name) +
                         " belongs to a waiting ZooKeeper client, which does not support "
                         "priorities: call without priority, preempt and eligible_if, or after "
                         "that client has left"};
  }
  return cannot_note(tree, path);
}

std::string stand(troupe::decision_tree& tree, dialect how, const std::string& path,
                  const claims& queue, const new_candidate& who, bool leads) {
  const auto make = [&](const std::string& place = {}) {
    return make_claim(tree, below(path, who.prefix) + place, place.empty(), who.session, who.data);
  };
  const auto record = floor_of(tree, path);
  if (record && record->is_above_all()) {
    if (!leads) return make();
    note(tree, path, record->place, who.as.priority);
    return make(troupe::sequence_suffix(record->place));
  }
  std::int32_t leaders_place = 0;
  if (!queue.all().empty()) {
    leaders_place = queue.all().front().parsed.sequence;
    // Nobody leads while the first claim is to be made anew; now its owner is to be elected.
    if (first_stale(tree, path, queue) == leaders_place) leaders_place = record->place;
  } else if (!leads) {
    // Whoever is elected needs a place before all who wait.
    const auto free = make();
    leaders_place = place_of(how, free);
    remove(tree, free);
  }
  auto made = make();
  if (leads)
    note(tree, path, place_of(how, made), who.as.priority);
  else
    note(tree, path, leaders_place, 0);
  return made;
}

void preempt(troupe::decision_tree& tree, dialect how, const std::string& path,
             const candidacy& as) {
  const auto floor = floor_of(tree, path);
  if (!as.preempt || !floor || !floor->is_above_all() || floor->priority() >= as.priority) return;
  const auto queue = claims::read(tree, how, path);
  if (!queue || !is_eligible(tree, as)) return;
  for (const auto& one : who_holds(tree, path, *queue).holders) {
    const auto node = below(path, one.name);
    const auto name = parse_claim(how, one.name);
    const bool asked = tree.node(node)->data.view() == revoke_request;
    if (is_native(name->id) && !asked) set_content(tree, node, revoke_request);
  }
}

lock_state elect(troupe::decision_tree& tree, dialect how, const std::string& path,
                 const claims& queue, const candidates& from) {
  auto state = who_holds(tree, path, queue);
  if (!state.vacant) return state;
  const auto* const heir = best_of(tree, queue, from);
  if (heir == nullptr) return state;
  const auto place = floor_of(tree, path)->place;
  const auto before = tree.node(below(path, heir->name));
  const auto owner = before->stat.ephemeral_owner;
  remove(tree, below(path, heir->name));
  auto name =
      claim_prefix(how, heir->parsed.kind, heir->parsed.id) + troupe::sequence_suffix(place);
  recreate_claim(tree, below(path, name), *before);
  note(tree, path, place, from.at(heir->name).priority);
  state.vacant = false;
  state.elected = heir->name;
  state.holders = {{std::move(name), tree.next_zxid(), owner}};
  return state;
}

}  // namespace locks
