// Rings through semaphores: somebody waits for ever only if all who could make room do.
#include <algorithm>
#include <string_view>
#include <utility>

#include "core/wait_graph.hpp"

namespace locks {

/// Of the parties that somebody waits for, directly or not, those that can never go on: all that
/// wait, without those that get everything as soon as others, who are not among them, give back
/// what they have. A round looks once at each of their waits, and at each lock and line.
struct wait_graph::reduction {
  /// One who is stuck, and has a lock or permits.
  struct keeper {
    call_number youngest = 0;  ///< of its calls
    std::string_view who;
    std::string_view node;  ///< of a lock
  };
  /// What those who are stuck keep of one lock or semaphore.
  struct kept {
    std::vector<keeper> by;
    std::int64_t permits = 0;
    call_number lacking = 0;  ///< the first in the line for which too few permits are left
  };
  /// A wait that lasts as long as `to` is stuck. Without `behind` it is for permits that it has.
  struct obstacle {
    call_number call = 0;
    std::string_view path, node, behind, to;
  };

  const wait_graph& graph;
  step_budget& steps;
  std::set<std::string> stuck = {};
  std::map<std::string, kept> locks = {}, semaphores = {};  ///< that they wait for, by path
  std::vector<std::string> unread = {};                     ///< parties whose waits are to follow

  void reach(const std::string& who) {
    steps.spend(1);
    if (graph.by_party_.contains(who) && stuck.insert(who).second) unread.push_back(who);
  }

  /// Adds all for whom those wait who were reached.
  void spread() {
    while (!unread.empty()) {
      const auto& calls = graph.by_party_.at(unread.back());
      unread.pop_back();
      for (const auto call : calls) {
        const auto& one = graph.calls_.at(call);
        steps.spend(1 + one.nodes.size());
        for (const auto& [path, node] : one.nodes)
          reach_holders(path);
        if (one.permits) reach_line(one.permits->path);
      }
    }
  }

  void reach_holders(const std::string& path) {
    const auto known = graph.holders_.find(path);
    if (known == graph.holders_.end() || !locks.try_emplace(path).second) return;
    for (const auto& one : known->second)
      reach(one.who);
  }

  /// As long as nobody waits who has permits, all in the line will get theirs.
  void reach_line(const std::string& path) {
    if (!semaphores.try_emplace(path).second || !reach_leases(path)) return;
    for (const auto& [place, call] : graph.semaphores_.at(path).line)
      reach(graph.calls_.at(call).who);
  }

  /// Whether one of those who have them waits.
  bool reach_leases(const std::string& path) {
    const auto known = graph.semaphores_.find(path);
    if (known == graph.semaphores_.end()) return false;
    bool waits = false;
    for (const auto& [who, names] : known->second.leases) {
      reach(who);
      waits = waits || stuck.contains(who);
    }
    return waits;
  }

  void reduce() {
    while (!stuck.empty()) {
      for (auto& [path, what] : locks)
        what = of_lock(graph.holders_.at(path));
      for (auto& [path, what] : semaphores)
        what = of_semaphore(graph.semaphores_.at(path));
      if (std::erase_if(stuck, [this](const auto& who) { return !way_on(who); }) == 0) return;
    }
  }

  [[nodiscard]] call_number youngest(std::string_view who) const {
    return *graph.by_party_.at(std::string{who}).rbegin();
  }
  static void sort(std::vector<keeper>& all) {
    std::sort(all.begin(), all.end(), [](auto& a, auto& b) { return a.youngest > b.youngest; });
  }
  /// The youngest who is not this party; null if there is none.
  static const keeper* other(const kept& what, std::string_view who) {
    const auto found = std::find_if(what.by.begin(), what.by.end(),
                                    [&](const keeper& one) { return one.who != who; });
    return found == what.by.end() ? nullptr : &*found;
  }

  [[nodiscard]] kept of_lock(const std::vector<known_holder>& holders) const {
    steps.spend(1 + holders.size());
    kept what;
    for (const auto& one : holders)
      if (stuck.contains(one.who)) what.by.push_back({youngest(one.who), one.who, one.node});
    sort(what.by);
    return what;
  }

  [[nodiscard]] kept of_semaphore(const semaphore& from) const {
    steps.spend(1 + from.leases.size());
    kept what;
    for (const auto& [who, names] : from.leases) {
      if (!stuck.contains(who)) continue;
      what.by.push_back({youngest(who), who, {}});
      what.permits += std::ssize(names);
    }
    if (what.by.empty()) return what;
    sort(what.by);
    const auto first = std::find_if(from.line.begin(), from.line.end(), [&](const auto& one) {
      return lacks(graph.calls_.at(one.second), from, what.permits);
    });
    if (first != from.line.end()) what.lacking = first->second;
    return what;
  }

  /// What the party itself has taken of the semaphore it may give back: another call got it.
  [[nodiscard]] bool lacks(const wait& one, const semaphore& from, std::int64_t taken) const {
    steps.spend(1);
    if (const auto own = from.leases.find(one.who); own != from.leases.end())
      taken -= std::ssize(own->second);
    return stuck.contains(one.who) && taken > 0 && from.total - taken < one.permits->count;
  }

  /// What keeps a call from its permits: that there will not be enough, for it or for one before.
  [[nodiscard]] std::optional<obstacle> in_line(call_number call) const {
    const auto& own = graph.calls_.at(call);
    if (!own.permits) return std::nullopt;
    const auto& wish = *own.permits;
    const auto& what = semaphores.at(wish.path);
    if (what.lacking == 0) return std::nullopt;
    if (what.lacking == call)
      return obstacle{call, wish.path, wish.node, {}, other(what, own.who)->who};
    const auto& first = graph.calls_.at(what.lacking);
    if (first.who == own.who || first.permits->place > wish.place) return std::nullopt;
    return obstacle{call, wish.path, wish.node, first.permits->node, first.who};
  }

  /// To the one who began to wait last: where many have permits, others may need it to go on.
  /// Nothing: the party goes on.
  [[nodiscard]] std::optional<obstacle> way_on(const std::string& who) const {
    std::optional<obstacle> best;
    const auto consider = [&](const obstacle& one) {
      if (!best || youngest(best->to) < youngest(one.to)) best = one;
    };
    for (const auto call : graph.by_party_.at(who)) {
      const auto& nodes = graph.calls_.at(call).nodes;
      steps.spend(1 + nodes.size());
      if (const auto one = in_line(call)) consider(*one);
      for (const auto& [path, node] : nodes) {
        const auto lock = locks.find(path);
        const auto* const one = lock == locks.end() ? nullptr : other(lock->second, who);
        if (one != nullptr) consider({call, path, node, one->node, one->who});
      }
    }
    return best;
  }

  [[nodiscard]] blocking spelled_out(const obstacle& one) const {
    const auto& own = graph.calls_.at(one.call);
    blocking why{std::string{one.path}, std::string{one.node}, std::string{one.behind},
                 own.permits ? own.permits->count : 0};
    if (!one.behind.empty()) return why;
    for (const auto& [who, names] : graph.semaphores_.at(why.path).leases) {
      steps.spend(names.size());
      if (who != own.who && stuck.contains(who))
        why.leases.insert(why.leases.end(), names.begin(), names.end());
    }
    return why;
  }

  /// Each who is stuck has one of them in its way, so this comes back to where it has been.
  [[nodiscard]] cycle ring_from(std::string who) const {
    std::set<std::string> passed, members;
    while (passed.insert(who).second)
      who = way_on(who)->to;
    cycle ring;
    std::set<call_number> calls;
    while (members.insert(who).second) {
      const auto next = *way_on(who);
      ring.add(next.call, spelled_out(next));
      calls.insert(next.call);
      who = next.to;
    }
    // It is none any more as soon as anything of this has changed.
    const auto depends_on = [&](const obstacle& one) {
      if (calls.insert(one.call).second) ring.edges.push_back(spelled_out(one));
    };
    for (const auto& one : stuck)
      depends_on(*way_on(one));
    for (const auto& [path, what] : semaphores)
      if (what.lacking != 0) depends_on(*in_line(what.lacking));
    return ring;
  }
};

void wait_graph::waits_for_permits(call_number call, const party& who, const permit_wait& what) {
  auto& one = calls_[call];
  one.who = party_digits(who);
  one.permits = what;
  by_party_[one.who].insert(call);
  semaphores_[what.path].line.emplace(what.place, call);
}

void wait_graph::permits(const std::string& path, dialect how, std::int32_t total,
                         const std::vector<std::string>& leases) {
  const auto found = semaphores_.find(path);
  if (found == semaphores_.end()) return;
  auto& one = found->second;
  one.total = total;
  one.leases.clear();
  for (const auto& name : leases) {
    const auto id = parse_lease(how, name);
    // Of clients of other makes nobody knows that they do not go on.
    if (id && is_native(*id)) one.leases[id->substr(0, 16)].push_back(name);
  }
}

void wait_graph::leave_line(call_number call, const permit_wait& what) {
  const auto found = semaphores_.find(what.path);
  if (found == semaphores_.end()) return;
  found->second.line.erase({what.place, call});
  if (found->second.line.empty()) semaphores_.erase(found);
}

std::optional<wait_graph::cycle> wait_graph::find_stuck(const std::string& path, call_number call,
                                                        step_budget& steps) const {
  reduction parties{*this, steps};
  if (const auto own = calls_.find(call); own != calls_.end()) parties.reach(own->second.who);
  parties.reach_holders(path);
  parties.reach_leases(path);
  const auto starts = parties.unread;
  parties.spread();
  if (parties.semaphores.empty()) return std::nullopt;  // rings of locks are `find_ring`'s
  parties.reduce();
  for (const auto& who : starts)
    if (parties.stuck.contains(who)) return parties.ring_from(who);
  return std::nullopt;
}

}  // namespace locks
