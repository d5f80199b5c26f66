/// Sends an encoded recipe request through a `session`. For transports that run on a KJ event loop.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <kj/async.h>

#include <troupe/client/request.hpp>
#include <troupe/client/session.hpp>

namespace troupe::client {

/// Returns the method's results as a flat message, for `request_traits::decode`. The promise never
/// throws, and dropping it cancels the call. The session chooses the request id, and repeats the
/// call with its remaining wait after a lost connection or a leader change.
kj::Promise<call_result<blob>> send_call(session& through, const encoded_call& call);

}  // namespace troupe::client
