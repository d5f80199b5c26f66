/// The socket of an HTTP client, with abilities that KJ's server lacks.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>

#include <kj/async-io.h>

#include "actors/gateway/http/core/request_framer.hpp"

namespace troupe::http {

/// After this error, KJ's server closes the connection without a response.
inline kj::Exception disconnection() {
  return kj::Exception{kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__};
}

/// Ends the connection after its last response, which KJ 0.9 only announces, notices a client that
/// closes its connection while it waits for a response, and reads through a `request_framer`.
class client_socket final : public kj::AsyncIoStream {
public:
  /// Runs before each write, with its size and the bytes that have arrived since the last one.
  using write_observer = std::function<void(std::size_t received, std::size_t sent)>;
  /// Runs when a read reaches a framing error. The read fails once the promise has resolved.
  using error_responder = std::function<kj::Promise<void>(const framing_error&)>;

  /// Reads find the end of the stream whenever `is_finished` returns true.
  client_socket(kj::Own<kj::AsyncIoStream> socket, std::function<bool()> is_finished,
                write_observer on_write, error_responder on_error)
      : socket_(kj::mv(socket)), is_finished_(std::move(is_finished)),
        on_write_(std::move(on_write)), on_error_(std::move(on_error)) {}

  /// Resolves when the client has closed its side. Call it only after the request has been read.
  /// Pipelined requests are kept for later reads; with too many of them it never resolves.
  kj::Promise<void> when_closed();

  /// The accepted connection, for questions about its peer.
  [[nodiscard]] kj::AsyncIoStream& accepted() noexcept { return *socket_; }

  kj::Promise<std::size_t> tryRead(void* to, std::size_t least, std::size_t most) override;
  kj::Promise<void> write(const void* from, std::size_t size) override {
    on_write_(std::exchange(received_, 0), size);
    return socket_->write(from, size);
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    std::size_t size = 0;
    for (const auto& piece : pieces)
      size += piece.size();
    on_write_(std::exchange(received_, 0), size);
    return socket_->write(pieces);
  }
  kj::Promise<void> whenWriteDisconnected() override { return socket_->whenWriteDisconnected(); }
  void shutdownWrite() override { socket_->shutdownWrite(); }
  void abortRead() override { socket_->abortRead(); }

private:
  /// Continues a read that has `done` bytes in `to`.
  kj::Promise<std::size_t> read_filtered(char* to, std::size_t done, std::size_t least,
                                         std::size_t most);
  /// May return fewer than `least` bytes, but none only at the end of the stream.
  kj::Promise<std::size_t> read_unfiltered(char* to, std::size_t least, std::size_t most);

  kj::Own<kj::AsyncIoStream> socket_;
  const std::function<bool()> is_finished_;
  const write_observer on_write_;
  const error_responder on_error_;
  request_framer framer_;
  std::size_t received_ = 0;
  std::string unread_;    ///< Bytes that `when_closed` has read and `tryRead` has not returned.
  bool closed_ = false;   ///< The stream ends after `unread_`.
  bool reading_ = false;  ///< `read_ahead_` has not finished.
  std::array<char, 256> chunk_{};
  /// The socket owns this read, because cancelling it could lose bytes.
  kj::ForkedPromise<void> read_ahead_ = nullptr;
};

}  // namespace troupe::http
