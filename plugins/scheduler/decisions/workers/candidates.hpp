/// Which of the waiting work gets the free slots.
#pragma once

#include <cstddef>
#include <vector>

#include "decisions/nodes/book.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/workers/placing.hpp"

namespace scheduler {

/// It points into the classes of one batch.
struct start_plan {
  std::vector<candidate> chosen;
  std::vector<open_task> tasks;  ///< Of the chosen ones.
  assignment given;
  std::vector<open_worker> workers;
};

/// A class's tasks are interchangeable, so a batch needs no more of them than there are free slots.
/// The exceptions are tasks with `near`, and heads of the queue that may be quarantined.
/// With a `tenant_limit`, each start in another class may also take the place of one placeholder.
void list_heads(book& with, waiting_class& which, std::size_t limit, std::size_t free_slots,
                std::size_t all_free_slots);

/// Returns all listed work of the classes, in the order of its starts.
std::vector<candidate> candidates_of(book& with, const std::vector<waiting_class>& classes);

/// Returns the first `limit` candidates for which their pools, jobs and tenants have room.
/// @param starts only so many of the first candidates count
std::vector<candidate> first_with_room(book& with, const std::vector<candidate>& all,
                                       std::size_t limit, std::size_t starts);

/// Chosen work that got no slot may have kept later work out of a pool, a job or a tenant's limit.
/// If so, this removes the former from `open`, and returns true: the caller has to plan again.
/// @param open the candidates from which the plan was chosen
bool drop_work_without_slot(book& with, std::vector<candidate>& open, const start_plan& plan,
                            std::size_t free_slots);

/// Gives each planned slot to the work that is cheapest there, among that of the same priority. The
/// planned work keeps its slot if it has waited one period of ageing longer. Returns whether the
/// plan has changed; it then has only work with a slot.
/// @param all the result of `candidates_of`
bool prefer_cheaper_work(book& with, const std::vector<candidate>& all, start_plan& plan);

/// Returns the first `count` positions in `chosen`. The patient runs behind late ones come last,
/// because a lane's runs leave in their order.
std::vector<std::size_t> order_of_handing_out(const std::vector<candidate>& chosen,
                                              std::size_t count);

}  // namespace scheduler
