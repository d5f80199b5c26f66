/// The unread input and the unsent output of an HTTP connection.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/fifo.hpp>
#include <troupe/sdk/byte_stream.hpp>

namespace troupe::http {

/// All connections of a gateway read into one buffer, so an idle connection holds no input memory.
class client_socket {
public:
  using read_buffer = std::array<char, 16 << 10>;

  client_socket(std::unique_ptr<sdk::byte_stream> stream, read_buffer& shared)
      : stream_(std::move(stream)), shared_(shared) {}

  /// Returns the unread bytes, and reads if there are none. The caller removes what it consumes.
  std::string_view& input();
  /// Reads beyond pipelined requests, up to a limit, to find the end of the input.
  void read_ahead();
  /// Moves the unread bytes out of the shared buffer. Call it before another socket reads.
  void keep_input();
  /// Whether the client sends nothing after the unread bytes.
  [[nodiscard]] bool has_ended() const noexcept { return has_ended_; }
  /// Whether a read has failed. A client that has only ended its input can still get a response.
  [[nodiscard]] bool is_lost() const noexcept { return is_lost_; }

  /// The caller appends output to this text. No borrowed output may be queued.
  std::string& text();
  /// Queues bytes that stay valid until they are written, or until the last call of `flush`.
  void borrow(std::string_view bytes);
  [[nodiscard]] bool has_output() const noexcept { return !text_.empty() || !borrowed_.empty(); }
  /// Writes as much as the stream takes. Returns false if the connection is lost.
  /// @param is_urgent waits for the writes of an I/O thread; see `byte_stream::finish_write`.
  [[nodiscard]] bool flush(bool is_urgent = false);
  /// Call it on `byte_stream_events::writable`.
  void unblock() noexcept { is_blocked_ = false; }

  /// These return the bytes that were read, or written, since their previous call.
  std::size_t take_received() noexcept { return std::exchange(received_, 0); }
  std::size_t take_sent() noexcept { return std::exchange(sent_, 0); }

private:
  /// The result is in the shared buffer.
  std::string_view receive();
  std::string_view next_output();
  void consume_output(std::size_t bytes);

  const std::unique_ptr<sdk::byte_stream> stream_;
  read_buffer& shared_;
  std::string_view input_;  ///< The end of `kept_`, or else a part of `shared_`.
  std::string kept_;
  bool has_ended_ = false, is_lost_ = false;
  std::string text_;              ///< It precedes `borrowed_`. Empty once it is written.
  std::size_t text_written_ = 0;  ///< The written part of `text_`.
  fifo<std::string_view> borrowed_;
  bool is_blocked_ = false;  ///< The stream has not become writable since it refused a write.
  std::size_t received_ = 0, sent_ = 0;
};

}  // namespace troupe::http
