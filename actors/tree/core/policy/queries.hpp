/// Answers the administrators' queries about the access policy, as JSON.
#pragma once

#include <troupe/base/operation.hpp>

#include "actors/tree/core/deciding/overlay.hpp"

namespace troupe::tree {

/// `op` is a query. The result's `path` is the document, or the reason for the error.
write_result answer_query(const overlay& tree, const access_op& op);

}  // namespace troupe::tree
