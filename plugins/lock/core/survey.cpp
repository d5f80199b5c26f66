#include "core/survey.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/access.hpp"
#include "core/holding.hpp"
#include "core/lock_walk.hpp"
#include "core/ordered_walk.hpp"
#include "core/semaphore.hpp"

namespace locks {

namespace {

std::vector<listed_claim> list_permits(troupe::decision_tree& tree, const mount_rules& rules,
                                       const std::string& folder) {
  std::vector<listed_claim> all;
  for (const auto& name : tree.children(folder)) {
    const auto id = parse_lease(rules.how, name);
    if (!id) continue;
    const auto at = below(folder, name);
    const auto node = tree.node(at);
    // Any folder may have such a name, too.
    if (!node || node->kind != troupe::node_kind::ephemeral) continue;
    const auto session = node->stat.ephemeral_owner;
    all.push_back({at, claim_kind::mutex, true, node->stat.czxid, session, node->data,
                   node->stat.ctime_ms, is_native(*id), is_ghost(*id), owner_text(*id, session)});
  }
  return all;
}

void add_holders(troupe::decision_tree& tree, const mount_rules& rules, const std::string& folder,
                 survey& to) {
  const std::string path{rules.how == dialect::kazoo ? folder : troupe::parent_path(folder)};
  if (layout_of(rules.how, path).leases != folder) return;
  auto taken = list_permits(tree, rules, folder);
  if (taken.empty()) return;
  auto& semaphore = to.locks[path];
  semaphore.is_semaphore = true;
  semaphore.permits = permits_of(tree, path);
  semaphore.claims.insert(semaphore.claims.begin(), taken.begin(), taken.end());
}

void add_line(troupe::decision_tree& tree, const mount_rules& rules, const std::string& folder,
              survey& to) {
  const auto semaphore = semaphore_of_line(tree, rules, folder);
  auto& lock = to.locks[semaphore.value_or(folder)];
  lock.is_semaphore = semaphore.has_value();
  auto line = list(tree, rules, folder);
  if (!line) {
    lock.problem = line.error().why;
    return;
  }
  for (auto& one : *line) {
    one.holds = one.holds && !semaphore;  // who is first there has no permit yet
    lock.claims.push_back(std::move(one));
  }
}

void add_claims(troupe::decision_tree& tree, const mount_rules& rules, const lock_walk::line& line,
                survey& to) {
  if (line.permits)
    add_holders(tree, rules, line.path, to);
  else
    add_line(tree, rules, line.path, to);
}

/// Lists the lock or semaphore of a line that fits no page, without the line's claims.
void add_long_line(troupe::decision_tree& tree, const mount_rules& rules,
                   const lock_walk::line& line, survey& to) {
  std::optional<std::string> semaphore;
  if (line.permits) {
    semaphore.emplace(rules.how == dialect::kazoo ? line.path : troupe::parent_path(line.path));
    if (layout_of(rules.how, *semaphore).leases != line.path) return;
  } else {
    semaphore = semaphore_of_line(tree, rules, line.path);
  }
  auto& lock = to.locks[semaphore.value_or(line.path)];
  lock.is_semaphore = semaphore.has_value();
  if (semaphore) lock.permits = permits_of(tree, *semaphore);
  lock.problem = troupe::formatted(
      "{} has {} children, too many to list; `troupe ls PATH` shows them", line.path, line.size);
}

/// Follows who waits for whom. Whoever does for ever comes to a ring, and each ring is told once:
/// so thousands who wait for each other make no longer page than two.
class ring_search {
public:
  explicit ring_search(const survey& of) {
    for (const auto& [path, lock] : of.locks)
      for (const auto& one : lock.claims)
        if (!one.holds && !lock.is_semaphore)
          parties_[one.owner].waits.push_back({&path, &lock, &one});
  }

  /// Finds the rings because of which the line of this lock does not move.
  void begin_at(const used_lock& lock) {
    const auto& all = lock.claims;
    if (lock.is_semaphore ||
        std::all_of(all.begin(), all.end(), [](auto& one) { return one.holds; }))
      return;
    for (const auto& one : all)
      if (const auto found = parties_.find(one.owner); one.holds && found != parties_.end())
        is_stuck(found->second);
  }
  std::vector<std::vector<blocking>> take() { return std::move(rings_); }

private:
  struct wait {
    const std::string* path;
    const used_lock* lock;
    const listed_claim* claim;
  };
  enum class fate : std::uint8_t { unknown, followed, goes_on, stuck };
  struct waiting_party {
    std::vector<wait> waits;
    fate comes_to = fate::unknown;
  };
  struct step {
    const waiting_party* who;
    const wait* why;
    const listed_claim* holder;
  };

  /// No deeper than there are locks in a survey.
  bool is_stuck(waiting_party& who) {
    if (who.comes_to == fate::followed) tell_ring(who);
    if (who.comes_to != fate::unknown) return who.comes_to != fate::goes_on;
    who.comes_to = fate::followed;
    const bool stuck = std::any_of(who.waits.begin(), who.waits.end(),
                                   [&](const wait& one) { return is_blocked(who, one); });
    who.comes_to = stuck ? fate::stuck : fate::goes_on;
    return stuck;
  }

  bool is_blocked(const waiting_party& who, const wait& why) {
    // Thousands who read keep thousands waiting; nobody wants to wait for that page.
    constexpr std::size_t most_steps = 100'000;
    for (const auto& other : why.lock->claims) {
      if (!other.holds || ++steps_ > most_steps) continue;
      const auto next = parties_.find(other.owner);
      if (next == parties_.end() || &next->second == &who) continue;
      trail_.push_back({&who, &why, &other});
      const bool stuck = is_stuck(next->second);
      trail_.pop_back();
      if (stuck) return true;
    }
    return false;
  }

  void tell_ring(const waiting_party& back_at) {
    auto at = std::find_if(trail_.begin(), trail_.end(),
                           [&](const step& one) { return one.who == &back_at; });
    auto& ring = rings_.emplace_back();
    for (; at != trail_.end(); ++at)
      ring.push_back({*at->why->path, std::string{troupe::base_name(at->why->claim->node)},
                      std::string{troupe::base_name(at->holder->node)}});
  }

  std::map<std::string, waiting_party> parties_;  ///< by owner: those who wait for a lock
  std::vector<step> trail_;
  std::vector<std::vector<blocking>> rings_;
  std::size_t steps_ = 0;
};

}  // namespace

survey look_around(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path,
                   std::size_t accesses, const troupe::identities& reader) {
  survey seen;
  seen.now = tree.now();
  lock_walk walk{tree, rules, path, accesses, lock_walk::scope::readable, reader};
  while (const auto one = walk.next()) {
    if (!walk.affords(ordered_walk::accesses_per_line +
                      ordered_walk::accesses_per_claim * one->size))
      continue;
    add_claims(tree, rules, *one, seen);
  }
  seen.complete = walk.complete();
  return seen;
}

lock_page list_page(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path,
                    const std::string& after, const troupe::identities& caller,
                    std::size_t accesses) {
  constexpr std::size_t max_data_bytes = 256;
  require_list(tree, path, caller);
  survey seen;
  seen.now = tree.now();
  ordered_walk walk{tree, rules, path, after, accesses, caller};
  while (const auto line = walk.next()) {
    if (walk.fits(line->size))
      add_claims(tree, rules, *line, seen);
    else
      add_long_line(tree, rules, *line, seen);
  }
  seen.complete = walk.complete();
  auto cycles = find_rings(seen, path);
  if (path != rules.path || !after.empty()) {
    // A cycle can lead through locks that are not on this page.
    auto wider = look_around(tree, rules, rules.path, walk.accesses_left(), caller);
    wider.locks.insert(seen.locks.begin(), seen.locks.end());
    cycles = find_rings(wider, path);
  }
  for (auto& [at, lock] : seen.locks)
    for (auto& claim : lock.claims)
      if (const auto size = claim.data.view().size();
          size > max_data_bytes ||
          (size > 0 && !tree.allows(claim.node, troupe::permission_read, caller)))
        claim.data = troupe::blob{std::string_view{}};
  return {std::move(seen), walk.cursor(), std::move(cycles)};
}

std::vector<std::vector<blocking>> find_rings(const survey& of, std::string_view path) {
  ring_search search{of};
  for (const auto& [at, lock] : of.locks)
    if (troupe::is_at_or_below(at, path)) search.begin_at(lock);
  return search.take();
}

}  // namespace locks
