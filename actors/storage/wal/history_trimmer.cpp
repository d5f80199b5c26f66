#include "actors/storage/wal/history_trimmer.hpp"

namespace troupe::storage {
namespace {

/// The time between two reviews, in units of `space_retry`.
constexpr int review_intervals = 10;

}  // namespace

void history_trimmer::review(bool may_remove) {
  if (context_.stopping) return;
  if (changes_.is_pending()) return schedule();
  context_.jobs.run(
      lane::files,
      [keeper = directory_.keeper, segment = directory_.log.durable_end().segment,
       now = context_.read_clock(),
       may_remove] { return keeper->review(segment, now, may_remove); },
      [this](const sdk::io_result<retention_review>& done) {
        if (!done && !done.error().may_pass())
          return context_.fail_on_disk_error("old history cannot be checked or removed",
                                             done.error());
        if (context_.stopping) return;
        if (done) directory_.log.forget_segments_before(done->oldest_needed);
        if (done && done->has_changed) monitor_.refresh_usage();
        schedule();
      });
}

void history_trimmer::schedule() {
  timer_ = context_.jobs.after(context_.settings.space_retry * review_intervals,
                               [this] { review(true); });
}

}  // namespace troupe::storage
