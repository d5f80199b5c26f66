/// The way from an actor to a server: within the process, or over the native protocol.
#pragma once

#include <cstdint>
#include <optional>

#include <caf/actor_addr.hpp>
#include <caf/message_handler.hpp>

#include <troupe/client/request.hpp>

namespace troupe::actor_api {

/// Carries the requests of one session. A pinned actor creates, uses and destroys it on its
/// reactor. The actor numbers the requests: an id is unique in the session, not zero and below
/// 2^62, and the ids of tree requests ascend.
class transport {
public:
  /// Its functions may run inside a call to the transport or outside the actor's handlers. They may
  /// call the transport, but must neither destroy it nor call `quit`.
  class listener {
  public:
    virtual void on_opened(session_id id, milliseconds timeout) = 0;
    virtual void on_event(const client::event& event) = 0;
    virtual void on_tree_answer(std::uint64_t id, client::answer&& answer) = 0;
    virtual void on_call_answer(std::uint64_t id, call_result<blob>&& answer) = 0;
    /// The session is lost or could not be opened. Open requests may get no answer.
    virtual void on_lost(const call_error& reason) = 0;
    /// Answers `close`, unless the session is lost first.
    virtual void on_closed(const std::optional<call_error>& /*error*/) {}

  protected:
    ~listener() = default;
  };

  /// Cancels the recipe calls that have no answer.
  virtual ~transport() = default;

  /// Begins to open the session. Returns the handlers that the actor must add to its behaviour.
  virtual caf::message_handler start() = 0;
  virtual void submit(std::uint64_t id, tree_call&& request) = 0;
  virtual void call(std::uint64_t id, encoded_call&& request) = 0;
  /// Cancels a recipe call, which then gets no answer.
  virtual void cancel(std::uint64_t id) = 0;
  virtual void close() = 0;
  /// The actor passes on its down messages.
  virtual void on_down(const caf::actor_addr& /*source*/) {}
};

/// A `session_lost` error with this message.
inline call_error session_lost_error(std::string message) {
  return to_call_error({.what = client::fault::session_lost, .text = std::move(message)});
}

}  // namespace troupe::actor_api
