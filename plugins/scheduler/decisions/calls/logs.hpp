/// The calls that write and read the logs of attempts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/znodes/task_log.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Stores the chunks that belong to attempts of `worker`, and ignores the others. An attempt may
/// have ended: a command that timed out prints its last lines after that.
void append_logs(book& with, const std::string& worker, const std::vector<log_chunk>& chunks);

/// Reads the log of an attempt, also of a run in the history. Attempt 0 is the newest one. A page
/// neither starts nor ends inside a UTF-8 character whose other bytes are lost or still to come.
log_page read_log(book& with, const task_name& name, std::uint32_t attempt, std::uint64_t offset,
                  const troupe::identities& caller);

}  // namespace scheduler
