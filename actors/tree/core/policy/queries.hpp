/// Answers the queries about the access policy, as JSON.
#pragma once

#include <optional>

#include <troupe/base/operation.hpp>

#include "actors/tree/core/deciding/overlay.hpp"

namespace troupe::tree {

/// `op` is a query. The result's `path` is the document, or the reason for the error.
write_result answer_query(const overlay& tree, const access_op& op);

/// The same for a caller that is no administrator. It sees only its own users and their roles.
/// Returns nothing for any other operation.
std::optional<write_result> answer_own_query(const overlay& tree, const access_op& op,
                                             const identities& caller);

}  // namespace troupe::tree
