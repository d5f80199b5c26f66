/// The orders of a job's backlog. Only the files of this folder use this header.
#pragma once

#include <optional>
#include <string>

#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

backlog_keys::typed_index index_of_backlog(book& with, const std::string& job);

/// Counts the runs that were in line at a restore, unless the restore hook has handled this job.
void notice_restore(book& with, backlog_record& record);

/// Creates the backlog's parent znodes where they are missing.
void create_backlog(book& with, const std::string& job);

/// Keeps the index and the counts in step with the runs. A lane is in its priority's ring, or is
/// parked, exactly while it has a run in line, or is a `due_lane`.
class backlog_orders {
public:
  backlog_orders(book& with, const std::string& job);

  void insert(const backlog_run& run);
  void erase(const backlog_run& run);
  void resize_tenant(const std::string& tenant, int change);

  void insert(const backlog_keys::postponed& key, const std::string& run);
  /// Returns false if the key is missing.
  bool erase(const backlog_keys::postponed& key);
  /// Makes the first sleeping lane due, if its time has come. Returns false otherwise.
  bool wake_next_lane();

  /// Follows the start of the lane's first run. Sends the lane to the end of its ring.
  void end_turn(const backlog_keys::lane& owner);
  /// Whether the lane's first postponed run waits for its turn.
  bool is_due(const backlog_keys::lane& owner);

private:
  using lane = backlog_keys::lane;
  using age = backlog_keys::age;

  std::uint32_t& count_of(backlog_state state);
  std::optional<age> first_age(const lane& owner);
  void replace_head(const lane& owner, std::optional<age> before, std::optional<age> after);
  /// Leaves out the held runs.
  std::optional<age> first_postponed_age(const lane& owner);
  void count_held_postponed(int change);
  void replace_postponed_head(const lane& owner, std::optional<age> before);
  void enter_ring(const lane& owner);
  void leave_ring(const lane& owner);
  /// Erases the lane's entry in the ring, or among the parked lanes.
  void erase_turn(const lane& owner, std::uint64_t turn);

  book& with_;
  backlog_keys::typed_index index_;
  backlog_record& record_;
};

}  // namespace scheduler
