/// The calls of `troupe top --all` and `troupe du`. Each needs an administrator, and returns JSON
/// in `read.data`. The session must outlive the promise.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/client/session.hpp>

namespace troupe::client {

/// Returns the document of `GET /v1/members/top`.
kj::Promise<answer> top_of_members(session& caller);
/// Returns the document of `GET /v1/du/PATH`.
kj::Promise<answer> du(session& caller, std::string path, std::uint32_t limit);

}  // namespace troupe::client
