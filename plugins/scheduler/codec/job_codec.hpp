/// Definitions of jobs as bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/blob.hpp>

#include "core/runs/job.hpp"

namespace scheduler {

struct class_record;

troupe::blob encode(const job_definition& job);
troupe::blob encode(const class_record& what);

/// Returns an error if the encoded definition does not fit a znode.
std::optional<std::string> definition_size_error(const job_definition& job);

/// Nothing if the bytes are not what `encode` made, by this or a later version. Whether the
/// definition makes sense is for `check_job`.
std::optional<job_definition> decode_job(std::string_view bytes);
std::optional<class_record> decode_class(std::string_view bytes);

}  // namespace scheduler
