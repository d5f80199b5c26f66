/// Giving ready tasks to workers.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// How much one decision looks at.
struct batch_limits {
  std::size_t tasks = 64;     ///< given out at most
  std::size_t classes = 256;  ///< looked at
  std::size_t workers = 256;  ///< looked at
};

struct batch_reply {
  std::size_t given_out = 0;
  /// Where the next batch should begin to look, among classes and workers; names.
  std::string last_class, last_worker;
  /// Every class and every worker was looked at. Then, if nothing was given out, no waiting task
  /// fits any worker.
  bool saw_all = true;
  /// So many batches like this one look at all classes, and at all workers.
  std::size_t class_turns = 1, worker_turns = 1;
  std::size_t classes = 0, stuck = 0;           ///< that wait, and that fit no worker
  std::size_t slots = 0, free_slots = 0;        ///< of the workers, before anything was given out
  std::size_t workers = 0, full = 0, idle = 0;  ///< as in `roster`
};

/// Gives the tasks that matter most to the workers that fit, so that Σ importance × load is small.
/// Each task remembers why this worker, and each class why none of it was placed.
batch_reply assign_batch(book& with, const batch_limits& limits, std::string_view after_class,
                         std::string_view after_worker);

}  // namespace scheduler
