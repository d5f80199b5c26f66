/// Turns an administrator's `access_op` into changes of the policy's znodes.
#pragma once

#include <vector>

#include "actors/tree/core/deciding/checks.hpp"

namespace troupe::tree {

/// Returns the operation's only result. A change that takes effect goes into the draft and `into`.
/// The list of quotas reports `level`.
[[nodiscard]] write_result draft_access(const check_context& in, const access_op& op,
                                        feature_level level, std::vector<txn_change>& into);

/// Drafts a policy with the mode `on` and without users. The tree must have no policy.
void draft_initial_policy(const check_context& in, std::vector<txn_change>& into);

}  // namespace troupe::tree
