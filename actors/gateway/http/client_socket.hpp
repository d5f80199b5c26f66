/// The socket of an HTTP client, with abilities that KJ's server lacks.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>

#include <kj/async-io.h>

namespace troupe::http {

/// Ends the connection after its last response, which KJ 0.9 only announces, and notices a client
/// that closes its connection while it waits for a response.
class client_socket final : public kj::AsyncIoStream {
public:
  /// Runs before each write, with its size and the bytes that have arrived since the last one.
  using write_observer = std::function<void(std::size_t received, std::size_t sent)>;

  /// Reads find the end of the stream whenever `is_finished` returns true.
  client_socket(kj::Own<kj::AsyncIoStream> socket, std::function<bool()> is_finished,
                write_observer on_write)
      : socket_(kj::mv(socket)), is_finished_(std::move(is_finished)),
        on_write_(std::move(on_write)) {}

  /// Resolves when the client has closed its side. Call it only after the request has been read.
  /// Pipelined requests are kept for later reads; with too many of them it never resolves.
  kj::Promise<void> when_closed();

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
  kj::Own<kj::AsyncIoStream> socket_;
  const std::function<bool()> is_finished_;
  const write_observer on_write_;
  std::size_t received_ = 0;
  std::string unread_;    ///< Bytes that `when_closed` has read and `tryRead` has not returned.
  bool closed_ = false;   ///< The stream ends after `unread_`.
  bool reading_ = false;  ///< `read_ahead_` has not finished.
  std::array<char, 256> chunk_{};
  /// The socket owns this read, because cancelling it could lose bytes.
  kj::ForkedPromise<void> read_ahead_ = nullptr;
};

}  // namespace troupe::http
