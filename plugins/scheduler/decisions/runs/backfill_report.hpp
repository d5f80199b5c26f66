/// Finds the fire times and the existing runs in a backfill's range.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "decisions/runs/queries.hpp"

namespace scheduler {

struct backfill_report {
  std::size_t fire_times = 0;       ///< At most 1,000.
  std::vector<run_facts> existing;  ///< The runs that these fire times have, oldest first.
  bool more = false;                ///< The report does not cover the whole range.
  instant evicted_until = 0;        ///< The job's watermark, if the range begins at or below it.
};

backfill_report report_backfill(book& with, const std::string& job, instant from, instant until);

}  // namespace scheduler
