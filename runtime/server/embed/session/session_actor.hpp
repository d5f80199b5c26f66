/// The actor behind `spawn_session`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include <caf/response_promise.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/ports.hpp>

#include "runtime/server/embed/session/monitor_counts.hpp"
#include "runtime/server/embed/session/subscription_table.hpp"
#include "runtime/server/embed/session/transport.hpp"

namespace troupe::actor_api {

/// The session sends this to itself, because only a handler may call `quit`.
struct session_finished {};

/// Translates between CAF's requests and a transport. It runs on a reactor, so it needs no thread
/// of CAF's scheduler and none of its own.
class session_actor final : public sdk::pinned_actor, private transport::listener {
public:
  /// Runs on the reactor.
  using transport_factory =
      std::function<std::unique_ptr<transport>(sdk::pinned_actor&, transport::listener&)>;

  /// @param max_waiting bounds the unanswered requests and the subscriptions together.
  session_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::timers& timers,
                caf::actor owner, std::size_t max_waiting, transport_factory make_transport);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "troupe.session"; }

private:
  enum class phase : std::uint8_t {
    active,
    draining,  ///< A close has begun, and requests without a wait are still unanswered.
    closing,   ///< The transport closes the session.
    ended,
  };
  struct pending_request {
    caf::response_promise promise;
    const request_codec* codec = nullptr;
    bool may_wait = false;           ///< A close cancels it at once.
    caf::actor_addr requester = {};  ///< Null unless the end of that actor cancels the call.
  };
  using request_filter = std::function<bool(const pending_request&)>;

  caf::error on_request(const adapter::unmatched_message& message);
  /// Returns the reason to refuse a new request, if there is one.
  [[nodiscard]] caf::error refusal() const;
  /// Lets the end of the current sender cancel the call, which could otherwise acquire a lock that
  /// no actor releases. Returns the call's `requester`.
  caf::actor_addr monitor_requester(std::uint64_t id);
  void forget_requester(std::uint64_t id, const pending_request& request);
  void cancel_calls_of(const caf::actor_addr& requester);
  void on_info_request();
  void on_close_request();
  /// Answers a request with the result of `decode(codec)`, unless it was cancelled.
  template <class Decode>
  void complete(std::uint64_t id, const Decode& decode);

  void on_opened(session_id id, milliseconds timeout) override;
  void on_event(const client::event& event) override;
  void on_tree_answer(std::uint64_t id, client::answer&& answer) override;
  void on_call_answer(std::uint64_t id, call_result<blob>&& answer) override;
  void on_lost(const call_error& reason) override;
  void on_closed(const std::optional<call_error>& error) override;

  void begin_close();
  void close_if_drained();
  /// Cancels the requests that match, or all without a filter.
  void cancel_requests(const request_filter& matches = {});
  /// Answers everything that is open, and makes the actor quit.
  void end(const std::optional<call_error>& error);

  sdk::timers& timers_;
  caf::actor owner_;
  monitor_counts monitors_;
  const std::size_t max_waiting_;
  transport_factory make_transport_;
  /// Keeps the actor alive until it quits, so that its state is destroyed on its reactor.
  caf::strong_actor_ptr keep_alive_;
  std::unique_ptr<transport> transport_;
  std::optional<subscription_table> subscriptions_;

  phase phase_ = phase::active;
  call_error end_reason_;   ///< The error of new requests, unless the phase is `active`.
  caf::error exit_reason_;  ///< Set when the phase becomes `ended`.
  std::optional<session_info_result> info_;
  std::uint64_t next_id_ = 1;
  std::map<std::uint64_t, pending_request> requests_;
  /// The ids in `requests_` by their `requester`. No set is empty.
  std::map<caf::actor_addr, std::set<std::uint64_t>> calls_by_requester_;
  std::vector<caf::response_promise> info_requests_;
  std::vector<caf::response_promise> close_requests_;
  sdk::timer drain_deadline_;
};

}  // namespace troupe::actor_api

TROUPE_MESSAGE(troupe::actor_api::session_finished)
