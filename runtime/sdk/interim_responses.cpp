// Lets KJ's HTTP client see only the final response (RFC 9110, section 15.2).
#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include <kj/async-io.h>
#include <kj/debug.h>

#include <troupe/sdk/http_client.hpp>

namespace troupe::sdk {
namespace {

class final_response_stream final : public kj::AsyncIoStream {
public:
  explicit final_response_stream(kj::Own<kj::AsyncIoStream> socket) : socket_(kj::mv(socket)) {}

  kj::Promise<std::size_t> tryRead(void* to, std::size_t min_bytes,
                                   std::size_t max_bytes) override {
    if (!is_final_) return skip().then([=, this] { return tryRead(to, min_bytes, max_bytes); });
    auto* const bytes = static_cast<char*>(to);
    const auto size = unread_.copy(bytes, max_bytes);
    unread_.erase(0, size);
    if (size >= min_bytes) return size;
    return socket_->tryRead(bytes + size, min_bytes - size, max_bytes - size)
        .then([size](std::size_t more) { return size + more; });
  }
  kj::Promise<void> write(const void* bytes, std::size_t size) override {
    return socket_->write(bytes, size);
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> chunks) override {
    return socket_->write(chunks);
  }
  kj::Promise<void> whenWriteDisconnected() override { return socket_->whenWriteDisconnected(); }
  void shutdownWrite() override { socket_->shutdownWrite(); }
  void abortRead() override { socket_->abortRead(); }

private:
  static constexpr std::size_t max_interim_bytes = 64 << 10;
  static constexpr std::string_view interim_start = "HTTP/1.1 1";

  /// Resolves when `unread_` begins with something other than an interim response.
  kj::Promise<void> skip() {
    while (in_interim_ || unread_.size() >= interim_start.size()) {
      is_final_ =
          !in_interim_ && !unread_.starts_with(interim_start) && !unread_.starts_with("HTTP/1.0 1");
      if (is_final_) return kj::READY_NOW;
      const auto end = std::min(unread_.find("\n\r\n"), unread_.find("\n\n"));
      in_interim_ = end == std::string::npos;
      if (in_interim_) {
        // Only the last two bytes can be a part of the head's end.
        unread_.erase(0, unread_.size() - 2);
        break;
      }
      unread_.erase(0, unread_.find('\n', end + 1) + 1);
    }
    if (received_ > max_interim_bytes)
      return KJ_EXCEPTION(FAILED, "the interim responses exceed 64 KiB; check the HTTP server");
    return socket_->tryRead(chunk_.data(), 1, chunk_.size())
        .then([this](std::size_t size) -> kj::Promise<void> {
          if (size == 0)
            return KJ_EXCEPTION(DISCONNECTED,
                                "the connection ended without a response; check the HTTP server");
          received_ += size;
          unread_.append(chunk_.data(), size);
          return skip();
        });
  }

  kj::Own<kj::AsyncIoStream> socket_;
  bool is_final_ = false;     ///< The final response has begun.
  bool in_interim_ = false;   ///< `unread_` begins within an interim response.
  std::size_t received_ = 0;  ///< The bytes that `skip` has read.
  std::string unread_;        ///< Those of them that are neither skipped nor returned.
  std::array<char, 1024> chunk_{};
};

}  // namespace

kj::Own<kj::AsyncIoStream> skip_interim_responses(kj::Own<kj::AsyncIoStream> stream) {
  return kj::heap<final_response_stream>(kj::mv(stream));
}

}  // namespace troupe::sdk
