/// Records of released and refused requests, so that a delayed copy of one does not acquire.
///
/// The records are in the tree's retry store. Every leader therefore has them, for `retry_window`
/// plus the session's timeout. A decision can add only one record.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/decision.hpp>

#include "core/refusal.hpp"

namespace locks {

/// Records that the claim with this id has released the lock or semaphore at `path`.
void record_release(troupe::decision_tree& tree, troupe::session_id session, std::string_view id,
                    std::string_view path);
[[nodiscard]] bool was_released(troupe::decision_tree& tree, troupe::session_id session,
                                std::string_view id, std::string_view path);

/// Records the ids of the claims that a request uses, one for each of its locks. Only a request
/// that re-enters, or takes over the place of another request, uses other ids than its `own`.
void record_shared_claims(troupe::decision_tree& tree, troupe::session_id session,
                          std::string_view own, const std::vector<std::string>& ids);
[[nodiscard]] std::vector<std::string>
shared_claims(troupe::decision_tree& tree, troupe::session_id session, std::string_view own);

/// Whether a later attempt of the request could be granted after this refusal.
[[nodiscard]] bool may_pass(const refusal& error) noexcept;
/// Makes `error` the result of every later attempt of the request whose claim id is `own`.
void record_refusal(troupe::decision_tree& tree, troupe::session_id session, std::string_view own,
                    const refusal& error);
[[nodiscard]] std::optional<refusal>
recorded_refusal(troupe::decision_tree& tree, troupe::session_id session, std::string_view own);

/// The error for a request that is repeated after its release.
[[nodiscard]] refusal released_request();
/// The error for an attempt with `takes_back` that finds no claim of its request.
[[nodiscard]] refusal nothing_to_take_back();

}  // namespace locks
