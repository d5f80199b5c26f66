/// Runs functions on the `client::session` of a session actor. Only Troupe's own libraries use this
/// header, and it can change in any release.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>
#include <kj/async.h>

#include <troupe/client/session.hpp>
#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::actor_api {

/// Aborts the calls of a requester with `fault::unknown`.
struct cancel_native_calls {
  caf::actor_addr requester;
  std::optional<std::uint64_t> token;  ///< Empty for all calls, because the requester has ended.
};

/// A request that sends its own answer. Create and destroy it on the session's reactor.
///
/// Either the promise of `run` resolves, or the call is aborted: by `cancel_native_calls`, or by
/// the end of the session. The destructor aborts it, so a call is also answered if the session's
/// actor ends before it has read the message.
struct native_call {
  using work = std::function<kj::Promise<void>(client::session&, native_call&)>;
  using abort_handler = std::function<void(client::problem)>;

  native_call() = default;
  native_call(const native_call&) = delete;
  native_call& operator=(const native_call&) = delete;
  ~native_call() {
    abort({.what = client::fault::session_lost, .text = "the session has ended; open a new one"});
  }

  void abort(client::problem reason) {
    if (on_abort) std::exchange(on_abort, nullptr)(std::move(reason));
  }

  /// Returns whether `request` names this call, which is then aborted.
  bool try_cancel(const cancel_native_calls& request) {
    if (requester != request.requester || (request.token && token != request.token)) return false;
    abort({.what = client::fault::unknown, .text = "the call was cancelled"});
    return true;
  }

  caf::actor_addr requester;  ///< Null if the call continues when its sender ends.
  // `run` may change these two while the call is open.
  std::optional<std::uint64_t> token;  ///< Empty if no token can cancel the call.
  abort_handler on_abort;
  work run;  ///< Its promise must not fail. The promise is destroyed before the call.
};

struct run_native_call {
  std::unique_ptr<native_call> call;
};

using native_session = handle<run_native_call, cancel_native_calls>;

/// Spawns a session actor on `unit`, which tries to connect without a deadline. `observer` gets the
/// states and watch events directly, so that they keep their order with the answers of calls. The
/// actor ends when the session is lost or closed. `owner` gets `session_lost` only if the actor is
/// killed or a call fails.
native_session spawn_native_session(sdk::reactor_unit& unit, sdk::ports& ports,
                                    const caf::actor& owner, const client::settings& settings,
                                    const client::listener& observer);

}  // namespace troupe::actor_api

TROUPE_MESSAGE(troupe::actor_api::run_native_call)
TROUPE_MESSAGE(troupe::actor_api::cancel_native_calls)
