/// Reads which runs of a backlog would leave next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/assignment/start_order.hpp"
#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The lanes whose next runs have the same demand. A placement with patience has two such groups.
struct lane_group {
  backlog_keys::placement_id placement = 0;
  duration patience = 0;  ///< 0 selects all lanes of the placement.
  bool is_late =
      false;  ///< It selects the lanes whose first run's patience is over, or the others.
  bool operator==(const lane_group&) const = default;
};

/// A run that is in line, or a postponed one that is due.
struct lane_run {
  backlog_keys::lane owner;
  backlog_keys::age since;
  std::string run;
  bool is_postponed = false;
  wait_rank waits = {};
};

/// Leaves out the lanes that cannot start a run: those of a tenant at its limit, those that begin
/// with a deleted run, and all while a restore is holding the backlog. Only `park_limited_lanes`
/// and `choose_without_slot` change anything.
class backlog_lanes {
public:
  backlog_lanes(book& with, std::string job);

  /// Returns the priorities at which the placement has lanes in a ring, from the highest.
  std::vector<std::int32_t> priorities(backlog_keys::placement_id placement);
  /// Returns the next `limit` runs of one ring, in the order of their turns.
  std::vector<lane_run> next_runs(const lane_group& group, std::int32_t priority,
                                  std::size_t limit);
  /// The same for the first run only.
  std::optional<lane_run> next_run(const lane_group& group, std::int32_t priority);
  /// Returns the first run of every ring.
  std::vector<lane_run> all_heads();
  /// Returns the head that a slot would take which fits them all, and notes if that overtakes.
  std::optional<lane_run> choose_without_slot();

  /// Returns the elapsed time at which the patience of a further lane's first run ends.
  std::optional<instant> next_end_of_patience(const lane_group& group, std::int32_t priority);

  /// Parks the lanes that this object has found at their tenants' limit, so that no later decision
  /// reads them again.
  void park_limited_lanes();
  /// Refuses the decision if the job's counts promise a line, but the index has no lane.
  void require_lane();

private:
  struct open_lane {
    std::uint64_t turn = 0;
    std::vector<lane_run> runs;  ///< Never empty.
  };

  std::vector<lane_run> runs_of(const lane_group& group, const backlog_keys::lane& owner,
                                std::size_t limit);
  std::vector<open_lane> first_lanes(const lane_group& group, backlog_keys::priority rank,
                                     std::size_t limit);
  void add_oldest_lanes(const lane_group& group, backlog_keys::priority rank, std::size_t limit,
                        std::vector<open_lane>& lanes);
  void read_further_runs(const lane_group& group, std::vector<open_lane>& lanes, std::size_t limit);

  book& with_;
  std::string job_;
  backlog_keys::typed_index index_;
  std::vector<backlog_keys::lane> limited_;
};

}  // namespace scheduler
