/// Records the recipe calls of clients in the audit log.
#pragma once

#include <memory>
#include <string>

#include <troupe/sdk/auditor.hpp>

#include "actors/gateway/rpc/recipe_desk.hpp"

namespace troupe::rpc {

/// Returns a sink that records the call's outcome and passes the answer to `sink`. Returns `sink`
/// itself if `audit` is null.
std::unique_ptr<recipe_sink> audited(const std::shared_ptr<sdk::auditor>& audit,
                                     audit_protocol protocol, const std::string& mount,
                                     const role::recipe::call& call,
                                     std::unique_ptr<recipe_sink> sink);

}  // namespace troupe::rpc
