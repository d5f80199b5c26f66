/// The steps that the leader still has to take, and their order.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "decisions/work.hpp"
#include "decisions/workers/batch_feed.hpp"

namespace scheduler {

enum class step_kind : std::uint8_t {
  // Small steps can share a decision.
  sweep,   ///< The worker `name` has left.
  greet,   ///< The worker `name` has registered.
  report,  ///< The worker `name` has written a report about the assignment `detail`.
  fire,    ///< The job `name` may have to start a run.
  timers,
  assign,
  // A large step needs a decision of its own.
  preempt,
  balance,
  bulk,     ///< The run `detail` of the job `name` has a bulk operation.
  compact,  ///< The job `name` may have runs to archive.
};

/// Every step is idempotent, because its decision first reads the tree.
struct loop_step {
  step_kind kind = step_kind::timers;
  std::string name = {}, detail = {};

  [[nodiscard]] bool is_large() const noexcept { return kind >= step_kind::preempt; }
  auto operator<=>(const loop_step&) const = default;
};

/// The steps of one decision, and the same in the form that `do_work` takes.
struct step_batch {
  std::vector<loop_step> steps = {};
  work request = {};
};

/// Holds each step at most once, so the tree bounds its size. No step starves: each kind is a FIFO
/// queue, the kinds take turns, and large steps alternate with small ones.
class step_queue {
public:
  /// `defaults` has the limits of every request, and no steps.
  explicit step_queue(work defaults) : defaults_(std::move(defaults)) {}

  /// A sweep that is partly done starts over.
  void add(const loop_step& step);
  /// Removes the next decision's steps: only one if `single`. The queue must not be empty.
  [[nodiscard]] step_batch take(bool single);
  /// Returns the steps of a failed decision to the front of their queues.
  void restore(const step_batch& batch);
  /// Adds the steps that a committed decision has left unfinished.
  void add_remainder(const work& request, const work_done& done);

  [[nodiscard]] batch_feed& feed() noexcept { return feed_; }
  [[nodiscard]] bool empty() const noexcept { return queued_.empty(); }
  [[nodiscard]] std::size_t count(step_kind kind) const {
    return queues_.at(static_cast<std::size_t>(kind)).size();
  }

private:
  static constexpr auto small_kinds = static_cast<std::size_t>(step_kind::preempt);
  static constexpr auto all_kinds = static_cast<std::size_t>(step_kind::compact) + 1;

  /// The kinds from `first` to before `end`, which take turns.
  struct rotation {
    std::size_t first = 0, end = 0, turns = 0;
  };

  /// Returns false if the step was already queued.
  bool enqueue(const loop_step& step);
  [[nodiscard]] bool has_any(const rotation& kinds) const;
  void take_in_turn(rotation& kinds, step_batch& batch);
  void take_front(std::size_t kind, step_batch& batch);
  void add_to_request(const loop_step& step, work& request);

  const work defaults_;
  std::array<std::deque<loop_step>, all_kinds> queues_;
  std::set<loop_step> queued_;  ///< The content of all queues.
  rotation small_{0, small_kinds}, large_{small_kinds, all_kinds};
  bool was_large_ = false;  ///< Of the last batch.

  // Where the steps that take several decisions continue.
  std::map<std::string, std::string> sweep_cursors_;
  std::map<std::string, compact_place> compact_cursors_;
  std::string balance_cursor_;
  batch_feed feed_;
};

}  // namespace scheduler
