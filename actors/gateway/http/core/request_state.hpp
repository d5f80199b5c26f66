/// The states of an HTTP request, from its parsed head to the last byte of its response.
#pragma once

#include <cstdint>

namespace troupe::http {

enum class request_state : std::uint8_t {
  accepted,  ///< The head is parsed. A request leaves this state in the same event.
  syncing,   ///< The token is unknown, so the member catches up with the leader's policy.

  // The request is incomplete, and its connection may be closed to make room for another one.
  receiving,      ///< The connection reads the body.
  awaiting_room,  ///< A large body waits for the input budget. The socket is not read.
  pacing_body,    ///< A large body waits for its turn to be parsed.

  // Another component has a message with the request's token.
  awaiting_mounts,    ///< The native gateway lists the recipes, because this one is unknown.
  awaiting_host,      ///< The native gateway executes the request.
  awaiting_page,      ///< The ZooKeeper gateway or a recipe makes a page.
  awaiting_overview,  ///< The supervisor collects the components' status.
  awaiting_backup,    ///< Storage opens a snapshot.

  // The head of the response is queued or sent.
  awaiting_output,  ///< A watch waits for changes, or a backup for its next chunk.
  pacing_output,    ///< A shared payload waits for its turn to be written.
  writing,          ///< The socket takes a part of the body, and more follows.
  finishing,        ///< The socket takes the rest of the response. Nothing else is awaited.

  aborted  ///< The connection closes without a further write.
};

/// The table of transitions.
[[nodiscard]] bool may_follow(request_state from, request_state to) noexcept;

[[nodiscard]] constexpr bool is_incomplete(request_state state) noexcept {
  return state >= request_state::receiving && state <= request_state::pacing_body;
}
[[nodiscard]] constexpr bool awaits_message(request_state state) noexcept {
  return state == request_state::syncing ||
         (state >= request_state::awaiting_mounts && state <= request_state::awaiting_output);
}
[[nodiscard]] constexpr bool is_responding(request_state state) noexcept {
  return state >= request_state::awaiting_output && state <= request_state::finishing;
}
/// Whether the request ignores all further events.
[[nodiscard]] constexpr bool is_final(request_state state) noexcept {
  return state >= request_state::finishing;
}

}  // namespace troupe::http
