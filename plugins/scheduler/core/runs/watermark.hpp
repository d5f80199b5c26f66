/// Which fire times may have had a run that was evicted.
///
/// One watermark usually answers that. A backfill, however, works below the job's newest runs, so
/// the eviction of one of those would hide the rest of its range. The record therefore lists the
/// fire times that are evicted from that range.
#pragma once

#include "core/znodes/records.hpp"

namespace scheduler {

/// The fire times that a backfill has not started yet. Both are 0 without a backfill.
struct backfill_range {
  instant from = 0, until = 0;
};

/// The watermark that applies to `due`: a fire time up to it may have had a run.
instant watermark_for(const eviction_record& record, instant due);

/// Whether `due` is known to have had a run, whatever its watermark.
bool is_listed_as_evicted(const eviction_record& record, instant due);

/// Returns false if the list has no room for `due`, so that its entry in the history has to stay.
bool can_record_eviction(const eviction_record& record, instant due, backfill_range backfill);
void record_eviction(eviction_record& record, instant due, backfill_range backfill);

}  // namespace scheduler
