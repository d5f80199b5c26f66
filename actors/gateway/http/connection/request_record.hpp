/// The one record of an HTTP request, from its parsed head to the last byte of its response.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <kj/exception.h>

#include <troupe/roles/api.hpp>
#include <troupe/roles/backup.hpp>

#include "actors/gateway/http/connection/connection_identity.hpp"
#include "actors/gateway/http/connection/deadline.hpp"
#include "actors/gateway/http/connection/gateway_context.hpp"
#include "actors/gateway/http/core/request_state.hpp"
#include "actors/gateway/http/core/response_head.hpp"
#include "actors/gateway/http/pages.hpp"

namespace troupe::http {

/// What a request uses of its connection.
struct connection_parts {
  gateway_context& gateway;
  client_socket& socket;
  connection_identity& identity;
  deadline& timeout;
  /// Reads and writes as far as possible. It may destroy the request.
  const std::function<void()> advance;
};

/// Owns the state, the token and the framing of the response. A subclass serves one kind of route.
///
/// An event only changes the record and queues output. The connection then acts on the new state,
/// so the record is never destroyed inside one of its handlers. Destruction cancels the request.
class request_record {
public:
  virtual ~request_record();
  request_record(const request_record&) = delete;
  request_record& operator=(const request_record&) = delete;

  /// Runs a handler, unless the state is final. An exception becomes the response.
  template <class Handler>
  void apply(const Handler& handler) {
    if (is_final(state_)) return;
    if (const auto failure = kj::runCatchingExceptions([&] { guarded(handler); });
        failure != nullptr)
      fail_internally(failure);
  }
  /// Like `apply`, for an event from outside the connection. It may destroy the record.
  template <class Handler>
  void deliver(const Handler& handler) {
    apply(handler);
    connection_.advance();
  }

  // Handlers for the connection's events.

  /// `raw_target` is the target as the client sent it.
  void start(std::string_view raw_target);
  /// In the state `receiving`. `data` may be empty.
  virtual void on_body(std::string_view /*data*/, bool /*is_complete*/) {}
  /// In the state `receiving`.
  void on_invalid_body(const parse_error& error);
  /// In the state `writing`, when the socket has taken all output.
  virtual void on_written() {}
  /// Unlike the other handlers, it also runs in a final state, and needs no `apply`.
  void expire();

  // Handlers for the messages that carry the request's token.

  void on_synced(bool succeeded);
  virtual void on_reply(role::api::reply& /*reply*/) {}
  virtual void on_changes(const role::api::changes& /*changes*/) {}
  virtual void on_page(page& /*made*/) {}
  virtual void on_backup(role::backup::reply& /*reply*/) {}

  // Handlers for the events that the gateway offers to several requests.

  virtual void on_overview(const role::findings::report& /*report*/) {}
  virtual void on_stop() {}

  [[nodiscard]] request_state state() const noexcept { return state_; }
  /// Zero until the response has begun.
  [[nodiscard]] unsigned status() const noexcept { return status_; }
  /// Whether the connection ends with this request.
  [[nodiscard]] bool is_last() const noexcept { return is_last_; }
  /// Whether the end of the client's input cancels the request.
  [[nodiscard]] virtual bool needs_client() const noexcept { return false; }
  [[nodiscard]] virtual bool is_backup() const noexcept { return false; }

protected:
  /// How long a page may take. Longer than the overview waits for a silent component.
  static constexpr std::chrono::seconds page_timeout{4};

  /// Moves the method and the headers out of `head`.
  request_record(connection_parts& connection, request_head& head, target&& requested);

  /// Begins to serve the request, once the policy is known.
  virtual void route() = 0;
  /// The deadline has passed in a state that a subclass has entered, other than `writing`.
  virtual void on_timeout() = 0;
  /// Responds with an error that a handler has thrown.
  virtual void fail(api_error error);

  /// Changes the state, and leaves the deadline as it is.
  void enter(request_state next);
  void enter(request_state next, nanoseconds timeout);
  /// Closes the connection in a later event. It is safe inside the handler of any request.
  void abort();
  /// Delivers `handler` in a later event, unless the result is destroyed before.
  [[nodiscard]] sdk::timer later(std::function<void()> handler);

  /// Replaces the request's token. Answers to the previous one are dropped.
  std::uint64_t new_token();
  void drop_token();
  /// Sends a command to the ZooKeeper gateway, which must exist. `on_page` gets the answer.
  void send_command(const target& command);

  /// Without a size, the body is a stream. Returns whether a body may follow.
  bool send_head(const api_response& response, std::optional<std::uint64_t> body_bytes);
  /// Between these two calls, the subclass lends the socket exactly `bytes`.
  void begin_part(std::size_t bytes);
  /// Enters `finishing` after the last part, and `writing` after another one.
  void end_part(bool is_last_part);
  void send_part(std::string text, bool is_last_part);
  /// Ends a response without a body.
  void finish();
  void send_page(page shown);
  void close_after_response() noexcept { is_last_ = true; }

  connection_parts& connection_;
  gateway_context& gateway_;
  api_request request_;

private:
  template <class Handler>
  void guarded(const Handler& handler) {
    try {
      handler();
    } catch (api_error& error) {
      if (status_ != 0) return abort();
      fail(std::move(error));
    }
  }
  void fail_internally(const kj::Maybe<kj::Exception>& failure);
  void begin_route();
  std::string& begin_head(unsigned status, const char* reason,
                          std::optional<std::uint64_t> body_bytes);

  request_state state_ = request_state::accepted;
  std::uint64_t token_ = 0;  ///< The key in the gateway's `request_table`, or zero.
  const bool is_head_, is_http_1_0_;
  bool is_last_;
  unsigned status_ = 0;
  body_framing framing_ = body_framing::none;
  std::string part_;    ///< The socket borrows it.
  sdk::timer closing_;  ///< Set in the state `aborted`.
};

}  // namespace troupe::http
