/// Giving ready tasks to workers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"
#include "decisions/workers/match_cache.hpp"

namespace scheduler {

/// How much one decision looks at.
struct batch_limits {
  std::size_t tasks = 64;     ///< given out at most
  std::size_t classes = 256;  ///< looked at
  std::size_t workers = 256;  ///< looked at
};

/// Comes from `batch_feed`. With the default, a batch starts from the znodes alone.
struct batch_request {
  std::shared_ptr<match_cache> cache = {};
  std::uint64_t confirmed = 0;  ///< The number of the last committed batch.
  change_set changes = {};      ///< Since the request of that batch.
  bool woken = false;           ///< False if this batch only continues the last one.
  /// The batch is part of a start or a report, and so runs between the loop's batches.
  bool is_in_call = false;
};

/// The totals are those of the whole mount after the batch.
struct batch_reply : worker_totals {
  std::uint64_t number = 0;
  std::size_t given_out = 0;
  bool has_more = false;               ///< Another batch is due, even if nothing changes.
  std::size_t classes = 0, stuck = 0;  ///< that wait, and that fit no worker
  std::size_t crowded = 0;             ///< The stuck classes that preemption might help.
  std::map<std::string, std::vector<task_name>> receivers = {};  ///< The new tasks, by worker.
};

/// Gives the tasks that matter most to the workers that fit, so that Σ importance × load is small.
/// The runs of backlogs compete as placeholders, and are created when they get a slot.
/// Each task remembers why this worker, and each class why none of it was placed.
batch_reply assign_batch(book& with, const batch_limits& limits, const batch_request& request = {});

}  // namespace scheduler
