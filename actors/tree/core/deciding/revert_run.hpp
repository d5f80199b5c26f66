/// Turns a batch of `troupe undo` into ordinary changes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/txn.hpp>

#include "actors/tree/core/deciding/checks.hpp"

namespace troupe::tree {

/// Only the creation of a child sets a znode's sequence counter. A recreated znode that needs a
/// counter gets a child of this name, which the same transaction deletes again.
inline constexpr std::string_view counter_child_name = "troupe-undo";

[[nodiscard]] write_result revert_refusal(error_code error, revert_op::refusal reason,
                                          std::string path = {});

/// Checks the caller and the subtree's path. Returns the refusal, if any.
[[nodiscard]] std::optional<write_result> check_revert(const check_context& in,
                                                       const revert_op& revert);

/// Drafts the steps without regard to ACLs and quotas, and appends their changes. Guards and the
/// limit of a transaction apply. After an error, the result has the path of the failed step.
[[nodiscard]] write_result draft_revert(const check_context& in, revert_op& revert,
                                        std::vector<txn_change>& into);

}  // namespace troupe::tree
