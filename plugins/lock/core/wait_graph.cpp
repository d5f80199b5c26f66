#include "core/wait_graph.hpp"

#include <algorithm>
#include <string_view>

namespace locks {

/// Walks along the waits, until one comes back to where it began. It passes each party and the
/// holders of each lock once; and what leads into no ring is not passed by later walks either.
struct wait_graph::search {
  struct step {
    call_number call = 0;
    const std::string &path, &node;
    const known_holder* to = nullptr;
  };
  const wait_graph& graph;
  step_budget& steps;
  std::string_view start = {};
  std::vector<step> trail = {};
  /// The waits of parties and the holders of locks, and whether they are on the trail.
  std::map<const void*, bool> seen = {};
  bool tangled = false;  ///< something of what was seen may lead into a ring

  /// Longer rings are not noticed: nobody is to make the walk use up the stack.
  static constexpr std::size_t longest_ring = 1000;

  bool comes_home(const std::string& who) {
    if (std::exchange(tangled, false)) seen.clear();
    trail.clear();
    start = who;
    return walk(who);
  }

  bool walk(const std::string& who) {
    if (trail.size() >= longest_ring) {
      tangled = true;
      return false;
    }
    if (const auto own = graph.by_party_.find(who); own != graph.by_party_.end())
      return once(own->second, [this](call_number call) { return follow(call); });
    const auto plain = graph.plain_.find(who);
    return plain != graph.plain_.end() && once(plain->second, [this](const plain_wait& one) {
             return pass({0, one.path, one.node}, *one.holders);
           });
  }

  bool follow(call_number call) {
    for (const auto& [path, node] : graph.calls_.at(call).nodes) {
      steps.spend(1);
      const auto known = graph.holders_.find(path);
      if (known != graph.holders_.end() && pass({call, path, node}, known->second)) return true;
    }
    return false;
  }

  bool pass(const step& by, const std::vector<known_holder>& holders) {
    return once(holders, [&](const known_holder& one) {
      if (one.node == by.node) return false;
      trail.push_back({by.call, by.path, by.node, &one});
      if (one.who == start || walk(one.who)) return tangled = true;
      trail.pop_back();
      return false;
    });
  }

  /// Whether one of them leads home, unless they were seen before.
  template <class All, class F>
  bool once(const All& all, F leads_home) {
    const auto [mark, is_new] = seen.emplace(&all, true);
    if (!is_new) {
      tangled = tangled || mark->second;
      return false;
    }
    for (const auto& one : all) {
      steps.spend(1);
      if (leads_home(one)) return true;
    }
    mark->second = false;
    return false;
  }
};

void wait_graph::cycle::add(call_number call, blocking why) {
  youngest = std::max(youngest, call);
  if (!text.empty()) text += ", ";
  text += to_text(why);
  edges.push_back(std::move(why));
}

void wait_graph::waits(call_number call, const party& who, const std::string& path,
                       const std::string& node) {
  auto& one = calls_[call];
  one.who = party_digits(who);
  one.nodes[path] = node;
  by_party_[one.who].insert(call);
  by_path_[path].insert(call);
}

void wait_graph::got(call_number call, const std::string& path) {
  const auto found = calls_.find(call);
  if (found == calls_.end() || found->second.nodes.erase(path) == 0) return;
  auto& others = by_path_[path];
  others.erase(call);
  if (!others.empty()) return;
  by_path_.erase(path);
  holders_.erase(path);
  held_plainly_.erase(path);
}

void wait_graph::forget(call_number call) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  while (!found->second.nodes.empty()) {
    const auto path = found->second.nodes.begin()->first;
    got(call, path);
  }
  if (found->second.permits) leave_line(call, *found->second.permits);
  forget_holding(call, found->second);
  auto& own = by_party_[found->second.who];
  own.erase(call);
  if (own.empty()) by_party_.erase(found->second.who);
  calls_.erase(found);
}

std::string wait_graph::party_of(dialect how, const holder& one) {
  const auto name = parse_claim(how, one.name);
  return owner_text(name ? std::string_view{name->id} : std::string_view{}, one.session);
}

void wait_graph::holds(const std::string& path, dialect how, const std::vector<holder>& holders) {
  if (!by_path_.contains(path)) return;
  auto& known = holders_[path];
  known.clear();
  held_plainly_.erase(path);
  for (const auto& one : holders) {
    known.push_back({party_of(how, one), one.name});
    // A ghost waits for nobody.
    if (is_plain(known.back().who) && !is_ghost_claim(how, one.name)) held_plainly_.insert(path);
  }
}

void wait_graph::plain_waits(dialect how, const std::vector<plain_line>& lines) {
  plain_.clear();
  for (const auto& line : lines) {
    const auto holders = std::make_shared<std::vector<known_holder>>();
    for (const auto& one : line.holders)
      holders->push_back({party_of(how, one), one.name});
    for (const auto& one : line.waiting)
      plain_[party_of(how, one)].push_back({line.path, one.name, holders});
  }
}

std::optional<wait_graph::cycle> wait_graph::find(const std::string& path, call_number call,
                                                  step_budget& steps) const {
  try {
    if (auto ring = find_ring(path, steps)) return ring;
    if (auto ring = find_nested(path, steps)) return ring;
    return semaphores_.empty() ? std::nullopt : find_stuck(path, call, steps);
  } catch (const step_budget::used_up&) {
    return std::nullopt;
  }
}

std::optional<wait_graph::cycle> wait_graph::find_ring(const std::string& path,
                                                       step_budget& steps) const {
  const auto known = holders_.find(path);
  if (known == holders_.end()) return std::nullopt;
  search walks{*this, steps};
  for (const auto& one : known->second) {
    if (!walks.comes_home(one.who)) continue;
    cycle ring;
    for (const auto& step : walks.trail)
      ring.add(step.call, {step.path, step.node, step.to->node});
    if (ring.youngest != 0) return ring;  // others cannot be told
  }
  return std::nullopt;
}

}  // namespace locks
