/// One connection of an HTTP client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include <troupe/sdk/byte_stream.hpp>
#include <troupe/sdk/listener.hpp>

#include "actors/gateway/http/connection/request_record.hpp"
#include "actors/gateway/http/core/request_parser.hpp"

namespace troupe::http {

/// Serves the requests of a connection one after another. It sends `client_gone` when it has ended.
class http_connection final : private sdk::byte_stream_events {
public:
  http_connection(std::uint64_t number, gateway_context& gateway,
                  sdk::accepted_connection incoming);
  ~http_connection();
  http_connection(const http_connection&) = delete;
  http_connection& operator=(const http_connection&) = delete;

  /// Reads and writes as far as possible. The owner calls it once, after construction.
  void advance();

  /// Whether a response is being made or sent.
  [[nodiscard]] bool is_busy() const noexcept {
    return request_ && !is_incomplete(request_->state());
  }
  [[nodiscard]] monotonic_time silent_since() const noexcept { return silent_since_; }
  /// The caller of the backup that is being sent, or null.
  [[nodiscard]] identities backup_caller() const {
    return request_ && request_->is_backup() ? identity_.caller() : nullptr;
  }
  [[nodiscard]] bool uses_withdrawn_token() const {
    return request_ && identity_.has_withdrawn_token();
  }

private:
  enum class phase : std::uint8_t {
    idle,           ///< Between two requests, for up to `idle_timeout`.
    reading_head,   ///< For up to `request_timeout`. A new connection begins here.
    serving,        ///< `request_` exists, and sets the deadline.
    skipping_body,  ///< The response is sent, and its request has an unread body.
    refusing,       ///< The socket takes the response to an invalid head.
    closed          ///< The gateway is about to destroy the connection.
  };

  void readable() override { advance(); }
  void writable() override;
  void on_deadline();

  // These return whether another step can make progress.
  bool step();
  bool read_head();
  bool serve();
  bool read_body();
  bool skip_body();
  bool end_request();
  bool await_request();
  bool refuse(const parse_error& error);
  bool await_input();
  bool close();

  void begin_request();
  void drop_request();
  /// Returns false if the connection is lost.
  bool flush();
  [[nodiscard]] bool is_writing() const noexcept;
  void note_progress(std::size_t bytes);

  const std::uint64_t number_;
  gateway_context& gateway_;
  connection_identity identity_;
  client_socket socket_;
  deadline deadline_;
  connection_parts parts_;
  request_parser parser_;
  phase phase_ = phase::reading_head;
  monotonic_time silent_since_;
  std::size_t skipped_bytes_ = 0;   ///< In the phase `skipping_body`.
  std::size_t progress_bytes_ = 0;  ///< Since `note_progress` last moved the deadline.
  sdk::timer next_turn_;            ///< Continues after the other connections have had a turn.
  std::unique_ptr<request_record> request_;
};

}  // namespace troupe::http
