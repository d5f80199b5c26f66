/// A KJ network that can connect to every unicast address.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <kj/async-io.h>
#include <kj/function.h>

namespace troupe::client {

/// Returns `network`, extended so that it also connects to 240.0.0.0/4 and 192.0.0.0/24. KJ refuses
/// these ranges as reserved, but Kubernetes clusters use them for pods. Both arguments must outlive
/// the result and its addresses.
kj::Own<kj::Network> unfiltered_network(kj::Network& network, kj::LowLevelAsyncIoProvider& io);

/// KJ resolves a name on a new thread, which prints an exception if the lookup was cancelled. Keep
/// this object on the stack of an event loop's thread, and the KJ threads that it starts log
/// nothing.
class quiet_lookups final : public kj::ExceptionCallback {
public:
  kj::Function<void(kj::Function<void()>)> getThreadInitializer() override;
};

}  // namespace troupe::client
