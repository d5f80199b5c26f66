/// Which of the tasks that may be given out goes to which worker.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/assignment/assignment.hpp"
#include "core/assignment/worker_index.hpp"
#include "decisions/nodes/book.hpp"
#include "decisions/nodes/ready_index.hpp"

namespace scheduler {

/// A waiting task, or a placeholder for one, that may be given out.
struct candidate {
  const waiting_class* of;
  const waiting_class::one* which;
  importance matters;
  /// Set if the task is ahead only through waiting: the most urgent task that it overtakes.
  const waiting_class::one* overtakes = nullptr;
  const waiting_class* overtaken_class = nullptr;
};

/// Returns how many tasks one decision plans for, although it assigns only the first `batch`. Those
/// would otherwise take cheap slots that later tasks need more. The rest of an optimal plan is
/// optimal for the remaining slots, so the next decision plans again, and no plan is stored.
std::size_t planning_window(std::size_t batch, const worker_totals& workers);

/// Whether such a task has costs, and a minimum-cost flow places it exactly.
bool is_planned_ahead(const demand& needs);

/// Removes the candidates after the first `batch` that cannot improve the plan.
void trim_lookahead(std::vector<candidate>& chosen, std::size_t batch);

/// The worker that did the task upstream that this one wants to be near; empty: none.
std::string near_whom(book& with, const waiting_class::one& waiting);

/// Describes the workers that a task could have gone to, for its record.
std::string explanation_of(const std::vector<alternative>& all,
                           const std::vector<open_worker>& workers);

/// Tasks for which it matters where they are done go where it costs least; then those that are
/// spread to zones that have few of them; then all others, so that Σ importance × load is small.
/// But no task is left without room that it would have without those behind it. Among the places
/// that cost no more, a retry prefers a worker that has not failed it.
/// @param tasks the `chosen` ones, what matters most first
/// @param workers in the order of their turns; among equally good ones, the first gets the task
assignment place(book& with, const std::vector<candidate>& chosen,
                 const std::vector<open_task>& tasks, const std::vector<open_worker>& workers);

}  // namespace scheduler
