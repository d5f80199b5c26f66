/// A Troupe session as a CAF actor (docs/use/cpp-client.md).
///
///     auto session = troupe::spawn_session(self, deployment);
///     self->request(session, caf::infinite, queues::take{.queue = "orders", .wait = 5s})
///         .then([](const queues::take_result& taken) { ... }, [](const caf::error& error) { ...
///         });
///
/// The session answers every request struct (troupe/client/request.hpp) with its result struct or
/// with a `caf::error`. Any actor may send requests. Use `caf::infinite` and bound a call with its
/// `wait`: CAF's own timeout does not cancel a call.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>
#include <caf/error.hpp>
#include <caf/fwd.hpp>

#include <troupe/client/endpoint.hpp>
#include <troupe/client/settings.hpp>
#include <troupe/client/znodes.hpp>
#include <troupe/embed/request_types.hpp>

namespace troupe {

/// Starts a session and returns its actor. Requests wait until the session is open.
///
/// The session ends with `owner`: its waiting calls are cancelled, its locks are released and its
/// ephemeral znodes are deleted. It also ends by `close_session` and by `send_exit`. Until then it
/// keeps `owner` alive, so an owner that has a behaviour ends by calling `quit`. The actor ends
/// with its session: normally after a close, and with an error after a loss.
///
/// @param timeout the session timeout. Default: that of the endpoint's settings, or 10 seconds.
/// @throws std::invalid_argument if the endpoint names no server, or no coordinator that exists.
caf::actor spawn_session(caf::abstract_actor* owner, const endpoint& servers,
                         std::optional<milliseconds> timeout = {});

/// Starts an actor that answers the same requests as a session, but replaces a lost session. Any
/// number of actors may share it. It ends by `send_exit`, with its embedded deployment, or when the
/// servers reject its credentials.
///
/// It refuses a request that would tie state to a session, such as a lock, an ephemeral znode or a
/// watch, with `bad_arguments`. Subscriptions continue in the next session. A request that is under
/// way when a session is lost fails with `connection_lost`, and may have taken effect.
///
/// @param timeout the session timeout, as above. Between two sessions, a request without
/// `wait_forever` fails with `not_tried` after this time, by default after 10 seconds.
caf::actor spawn_client(caf::actor_system& system, endpoint servers,
                        std::optional<milliseconds> timeout = {});

/// Returns the details of a session's error, as in `to_call_error(error).is(fault::no_node)`. A
/// request to a session that has ended gives `session_lost`.
call_error to_call_error(const caf::error& error);
/// The inverse of `to_call_error`. The error's code is `caf::sec::runtime_error`.
caf::error to_caf_error(const call_error& error);

// Requests about the session itself.

/// Answered as soon as the session is open.
struct session_info {};
struct session_info_result {
  session_id id;
  milliseconds timeout{0};  ///< As granted by the server.
};

/// Ends the session, and is answered when its locks are released. Waiting calls fail with
/// `session_lost`. After an error, the servers end the session at its timeout instead.
struct close_session {};
struct close_session_result {};

/// The result of a subscription request, such as `topics::subscribe` or `locks::monitor`. It
/// precedes the subscription's messages, which go to the requester.
struct subscribed {
  std::uint64_t id = 0;
};
/// Ends a subscription. An id whose subscription has ended is no error.
struct unsubscribe {
  std::uint64_t id = 0;
};
struct unsubscribe_result {};

// Messages from the session.

/// To the owner: a watch has fired. It precedes every result of the tree that shows the change.
struct watch_event {
  event_kind kind = event_kind::node_created;
  std::string path;
  troupe::zxid zxid;
};

/// To the owner, once: the session has expired or may have expired, or its deployment has ended.
/// The owner must stop acting as the holder of the session's locks. A close sends no such message.
struct session_lost {
  caf::actor_addr source;  ///< The session's actor.
  std::string reason;
  /// The server has rejected the credentials, so it would reject a new session too.
  bool is_rejected = false;
};

/// To a subscriber: an error has ended its subscription.
struct subscription_ended {
  std::uint64_t id = 0;
  call_error error;
};

}  // namespace troupe

TROUPE_SESSION_MESSAGE(troupe::session_info);
TROUPE_SESSION_MESSAGE(troupe::session_info_result);
TROUPE_SESSION_MESSAGE(troupe::close_session);
TROUPE_SESSION_MESSAGE(troupe::close_session_result);
TROUPE_SESSION_MESSAGE(troupe::subscribed);
TROUPE_SESSION_MESSAGE(troupe::unsubscribe);
TROUPE_SESSION_MESSAGE(troupe::unsubscribe_result);
TROUPE_SESSION_MESSAGE(troupe::watch_event);
TROUPE_SESSION_MESSAGE(troupe::session_lost);
TROUPE_SESSION_MESSAGE(troupe::subscription_ended);
