/// Finds out which idle objects have a one-time watch on any member.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/roles/watches.hpp>
#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/tree/core/tree.hpp"

namespace troupe::tree {

/// On the leader, it puts the ledger's questions to all members, one bounded round at a time. On
/// the other members, it answers them.
class watch_survey {
public:
  /// All must outlive it.
  watch_survey(tree& owner, const sdk::ensemble_clock& time, const sdk::clock& local)
      : tree_(owner), time_(time), local_(local) {}

  /// `relay` may be empty. `self` is the tree's actor.
  void attach(role::watches::relay relay, role::watches::tree self);
  void stop() noexcept { relay_.reset(); }
  void begin_leading(bool is_ensemble);

  /// Begins a round if the ledger has questions and no round is running.
  void poll();
  /// Call it once a second.
  void tick();
  void answer(const role::watches::query& query);
  void complete(const role::watches::answer& answer);
  /// Holds the removals until each session has had the time to return or to expire.
  void await_sessions();

private:
  struct round {
    std::uint64_t number = 0;
    wall_time started;
    std::vector<room_ledger::watch_question> questions;
  };

  [[nodiscard]] wall_time elapsed() const { return time_.elapsed(local_); }
  [[nodiscard]] bool can_ask_members() const;
  void ask_members(std::vector<room_ledger::watch_question> questions);
  /// `watched` has the positions that other members have named.
  void record(const std::vector<room_ledger::watch_question>& questions,
              const std::vector<std::uint32_t>& watched);
  [[nodiscard]] std::vector<std::uint32_t>
  find_watched(const std::vector<std::string>& subtrees) const;

  tree& tree_;
  const sdk::ensemble_clock& time_;
  const sdk::clock& local_;
  role::watches::relay relay_;
  bool is_ensemble_ = false;
  std::uint32_t rounds_ = 0;
  std::optional<round> round_;
  wall_time last_query_;  ///< When the leader sent it, or when another member received it.
};

}  // namespace troupe::tree
