/// Lets a failed invariant write the log's backlog, although the log is in a higher layer.
#pragma once

namespace troupe {

/// `check_failed` calls `flush` before its own report. `flush` must return within a few seconds.
void set_log_flush(void (*flush)()) noexcept;

}  // namespace troupe
