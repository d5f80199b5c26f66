// Cycles among the calls that have declared what they hold while they wait.
#include <algorithm>
#include <utility>

#include "core/wait_graph.hpp"

namespace locks {

/// Starts from the calls that keep one lock or semaphore held, and adds the calls that they wait
/// for. It then removes each call that can be granted once the removed calls have returned. The
/// remaining calls wait for ever.
struct wait_graph::nesting {
  /// The reason why a call waits, and the newest stuck call that it waits for.
  struct obstacle {
    blocking why;
    call_number keeper = 0;
  };
  struct kept_node {
    std::string name;
    call_number keeper = 0;
  };

  const wait_graph& graph;
  step_budget& steps;
  std::set<call_number> stuck = {};
  std::map<std::string, std::vector<kept_node>> kept = {};  ///< By lock or semaphore.
  std::vector<call_number> unread = {};                     ///< Their waits are yet to be followed.

  void reach(const std::string& path) {
    steps.spend(1);
    const auto [entry, is_new] = kept.try_emplace(path);
    if (!is_new) return;
    if (const auto lock = graph.holders_.find(path); lock != graph.holders_.end())
      for (const auto& one : lock->second)
        reach_keepers(path, one.node, entry->second);
    const auto permits = graph.semaphores_.find(path);
    if (permits == graph.semaphores_.end()) return;
    const auto parent = layout_of(graph.how_, path).leases;
    for (const auto& [who, names] : permits->second.leases)
      for (const auto& name : names)
        reach_keepers(parent, name, entry->second);
  }

  void reach_keepers(const std::string& parent, const std::string& name,
                     std::vector<kept_node>& into) {
    steps.spend(1);
    const auto keepers = graph.kept_by_.find(below(parent, name));
    if (keepers == graph.kept_by_.end()) return;
    const auto keeper = *keepers->second.rbegin();
    into.push_back({name, keeper});
    if (stuck.insert(keeper).second) unread.push_back(keeper);
  }

  void spread() {
    while (!unread.empty()) {
      const auto& call = graph.calls_.at(unread.back());
      unread.pop_back();
      for (const auto& [path, node] : call.nodes)
        reach(path);
      if (call.permits) reach(call.permits->path);
    }
  }

  void reduce() {
    const auto can_return = [this](call_number call) { return !obstacle_of(call); };
    while (std::erase_if(stuck, can_return) > 0)
      continue;
  }

  [[nodiscard]] std::optional<obstacle> obstacle_of(call_number number) const {
    const auto& call = graph.calls_.at(number);
    if (call.permits) return lack_of_permits(*call.permits);
    std::optional<obstacle> newest;
    for (const auto& [path, node] : call.nodes) {
      steps.spend(1 + kept.at(path).size());
      for (const auto& one : kept.at(path)) {
        // A reader waits only for a writer in the queue, which may leave.
        if (!stuck.contains(one.keeper) || (is_reader(node) && is_reader(one.name))) continue;
        if (!newest || newest->keeper < one.keeper)
          newest = obstacle{{path, node, one.name}, one.keeper};
      }
    }
    return newest;
  }

  [[nodiscard]] bool is_reader(const std::string& name) const {
    const auto parsed = parse_claim(graph.how_, name);
    return parsed && parsed->kind == claim_kind::read;
  }

  [[nodiscard]] std::optional<obstacle> lack_of_permits(const permit_wait& wanted) const {
    steps.spend(1 + kept.at(wanted.path).size());
    obstacle found{{wanted.path, wanted.node, {}, wanted.count}};
    for (const auto& one : kept.at(wanted.path)) {
      if (!stuck.contains(one.keeper)) continue;
      found.why.leases.push_back(one.name);
      found.keeper = std::max(found.keeper, one.keeper);
    }
    const auto left = graph.semaphores_.at(wanted.path).total - std::ssize(found.why.leases);
    if (found.keeper == 0 || left >= wanted.count) return std::nullopt;
    return found;
  }

  /// Each stuck call waits for a stuck call, so the walk returns to a call that it has passed.
  [[nodiscard]] cycle cycle_from(call_number call) const {
    std::set<call_number> passed, members;
    while (passed.insert(call).second)
      call = obstacle_of(call)->keeper;
    cycle ring;
    while (members.insert(call).second) {
      auto next = *obstacle_of(call);
      ring.add(call, std::move(next.why));
      call = next.keeper;
    }
    // A lack of permits also depends on the other calls that keep some.
    for (const auto other : stuck)
      if (!members.contains(other)) ring.edges.push_back(obstacle_of(other)->why);
    return ring;
  }
};

void wait_graph::nests(call_number call, dialect how, const std::vector<std::string>& holding) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  forget_holding(call, found->second);
  found->second.holding = holding;
  how_ = how;
  for (const auto& node : holding)
    kept_by_[node].insert(call);
}

void wait_graph::forget_holding(call_number call, const wait& ended) {
  for (const auto& node : ended.holding) {
    const auto keepers = kept_by_.find(node);
    if (keepers == kept_by_.end()) continue;
    keepers->second.erase(call);
    if (keepers->second.empty()) kept_by_.erase(keepers);
  }
}

std::optional<wait_graph::cycle> wait_graph::find_nested(const std::string& path,
                                                         step_budget& steps) const {
  if (kept_by_.empty()) return std::nullopt;
  nesting calls{*this, steps};
  calls.reach(path);
  calls.spread();
  calls.reduce();
  if (calls.stuck.empty()) return std::nullopt;
  return calls.cycle_from(*calls.stuck.rbegin());
}

}  // namespace locks
