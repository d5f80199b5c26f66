/// A desk whose batches come from a `batch_feed`, as the leader's do.
#pragma once

#include <deque>

#include <catch2/catch.hpp>

#include "decisions/workers/batch_feed.hpp"
#include "desk.hpp"
#include "forwarding_tree.hpp"
#include "leader/leader_loop.hpp"

namespace scheduler_tests {

/// Gives a tree an access policy.
class policed_tree final : public forwarding_tree {
public:
  policed_tree(troupe::decision_tree& tree, const troupe::access_policy& rules)
      : forwarding_tree(tree), policy_(rules) {}

  const troupe::access_policy& policy() const override { return policy_; }

private:
  const troupe::access_policy& policy_;
};

class fed_desk : public desk {
public:
  /// Commits a decision. Its changes reach the feed with `deliver`.
  void change(const std::function<void(scheduler::book&)>& decision) {
    tree.stats.max_accesses = 0;
    transact([&](troupe::decision_tree& on) {
      policed_tree view{on, policy};
      scheduler::book with{view, common, on.next_zxid().value};
      decision(with);
      commit_decision(with);
    });
    accesses += tree.stats.max_accesses;
    collect_changes();
  }

  void collect_changes() {
    using enum troupe::event_kind;
    const auto& state = tree.contents();
    for (const auto& [deleted, path] : tree.changes()) {
      const auto node = state.nodes.find(path);
      const bool is_new =
          node != state.nodes.end() && node->second.stat.czxid.value == state.last_zxid;
      const auto written = is_new ? node_created : node_data_changed;
      events_.emplace_back(path, deleted ? node_deleted : written);
    }
  }

  void deliver(std::size_t limit = SIZE_MAX) {
    for (; limit > 0 && !events_.empty(); --limit, events_.pop_front()) {
      const auto& [path, kind] = events_.front();
      const scheduler::mount_change event{common.paths, path, kind};
      if (feed.note(event.parent, event.name, event.rest, event.created, event.deleted)) wake();
    }
  }

  void wake() {
    feed.wake();
    is_due = true;
  }

  void run_batch() {
    const auto request = feed.next_request();
    change([&](scheduler::book& with) { last = assign_batch(with, limits, request); });
    is_due = last.has_more;
    deliver();
    feed.confirm(last);
    comparisons += request.cache->workers().comparisons;
    ++batches;
  }

  void run_due_batches() {
    deliver();
    for (int round = 0; is_due; ++round) {
      REQUIRE(round < 500);
      run_batch();
    }
  }

  scheduler::batch_feed feed;
  bool is_due = false;
  scheduler::batch_limits limits;
  scheduler::batch_reply last;
  troupe::access_policy policy;
  std::size_t accesses = 0, comparisons = 0, batches = 0;

private:
  std::deque<std::pair<std::string, troupe::event_kind>> events_;
};

}  // namespace scheduler_tests
