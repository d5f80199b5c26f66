/// The orders of a job's backlog. Only the backlog's store uses this header.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

backlog_keys::typed_index index_of_backlog(book& with, const std::string& job);

/// Counts the runs that were in line at a restore, unless the restore hook has handled this job.
void notice_restore(book& with, backlog_record& record);

/// Replaces the lane of the same priority in the record's `last_turn`.
void set_last_turn(backlog_record& record, const backlog_keys::lane& lane);

/// Keeps the index and the counts in step with the runs. A lane is in its priority's ring exactly
/// while it has a run in line, or is a `due_lane`.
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

  /// The run that would leave next at one priority.
  struct candidate {
    backlog_keys::lane owner;
    backlog_keys::age since;
    std::string run;
    bool is_postponed = false;
    importance weight = 0;
  };

  /// Chooses the next run, and sends its lane to the end of the ring.
  candidate take_turn();

private:
  using lane = backlog_keys::lane;
  using age = backlog_keys::age;

  std::uint32_t& count_of(backlog_state state);
  std::optional<age> first_age(const lane& owner);
  void replace_head(std::optional<age> before, std::optional<age> after);
  /// Leaves out the held runs.
  std::optional<age> first_postponed_age(const lane& owner);
  void count_held_postponed(int change);
  bool is_due(const lane& owner);
  void replace_postponed_head(const lane& owner, std::optional<age> before);
  candidate first_of(const lane& owner);
  void enter_ring(const lane& owner);
  void leave_ring(const lane& owner);
  /// One for each priority that has runs in line, from the highest.
  std::vector<candidate> candidates();

  book& with_;
  backlog_keys::typed_index index_;
  backlog_record& record_;
};

}  // namespace scheduler
