/// Finds the fire times and the existing runs in a backfill's range.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "decisions/calls/queries.hpp"

namespace scheduler {

struct backfill_report {
  std::size_t fire_times = 0;       ///< At most 1,000.
  std::vector<run_facts> existing;  ///< The runs that these fire times have, oldest first.
  bool more = false;                ///< The report does not cover the whole range.
  std::size_t left_out = 0;         ///< So many of the fire times need `force`.
  instant left_out_until = 0;       ///< In the whole range, no later fire time needs `force`.
};

backfill_report report_backfill(book& with, const std::string& job, instant from, instant until);

}  // namespace scheduler
