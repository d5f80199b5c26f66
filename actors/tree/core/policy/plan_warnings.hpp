/// The consequences of a policy document that its list of changes does not show.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/tree/core/policy/document.hpp"

namespace troupe::tree {

/// Warns if the hard quotas after `plan` allow more bytes together than the tree holds.
std::optional<std::string> overcommit_warning(const document_scope& scope,
                                              const document_plan& plan);

/// Names the objects whose owner loses its grant `admin`, unless another role has the same grant.
std::vector<std::string> leftover_warnings(const document_scope& scope, const access_policy& after);

}  // namespace troupe::tree
