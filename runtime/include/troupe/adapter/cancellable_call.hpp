/// Cancellation of Cap'n Proto calls, which versions 0.9 and 1.0 enable in different ways.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <capnp/capability.h>

namespace troupe::adapter {

/// The result of a hand-written `dispatchCall` that destroys `done` when the caller cancels. By
/// default, Cap'n Proto lets a cancelled call run to its end.
inline capnp::Capability::Server::DispatchCallResult
cancellable_call([[maybe_unused]] capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context,
                 kj::Promise<void> done) {
#if CAPNP_VERSION_MAJOR >= 1
  return {.promise = kj::mv(done), .isStreaming = false, .allowCancellation = true};
#else
  context.allowCancellation();
  return {.promise = kj::mv(done), .isStreaming = false};
#endif
}

}  // namespace troupe::adapter
