/// Jobs that programs define at each start, and that stay theirs until someone else changes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Whether `define_job` would store a revision.
bool is_new_definition(book& with, const job_definition& job);

/// Whether `job` equals the current definition, apart from `job_set`.
bool has_stored_keys(book& with, const job_definition& job);

/// Returns the current revision if `caller` may read it and it equals `job`, apart from `job_set`.
/// Changes nothing.
std::optional<std::uint32_t> identical_revision(book& with, job_definition job,
                                                const troupe::identities& caller);

/// Like `define_job`, but refuses to replace a definition that is not a program's. The job belongs
/// to no set of files, so `--prune` never deletes it.
std::uint32_t define_by_program(book& with, job_definition job, const troupe::identities& caller);

/// Lets programs replace the job's definition, and takes the job out of its set of files.
void hand_over_job(book& with, const std::string& job);

}  // namespace scheduler
