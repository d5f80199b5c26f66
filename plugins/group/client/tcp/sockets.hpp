/// TCP sockets that notice a vanished host. These functions block, and resolve names at each call.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include <troupe/base/result.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::groups::sockets {

/// Bounds each step of a new connection: TCP's handshake, CAF's handshake, and a first message.
inline constexpr std::chrono::seconds connect_timeout{5};
/// A connection ends when its host has acknowledged neither data nor a probe for this long.
inline constexpr std::chrono::seconds silence_timeout{10};

/// Owns a socket's descriptor.
class handle {
public:
  explicit handle(int descriptor) noexcept : descriptor_(descriptor) {}
  handle(handle&& other) noexcept : descriptor_(other.release()) {}
  handle& operator=(handle&&) = delete;
  ~handle();

  [[nodiscard]] int get() const noexcept { return descriptor_; }
  [[nodiscard]] int release() noexcept { return std::exchange(descriptor_, -1); }

private:
  int descriptor_;
};

/// The error is the system's reason.
using opened = result<handle, std::string>;

/// Accepted connections inherit `silence_timeout`.
opened listen(const sdk::address& address);
/// Tries the addresses of the name in turn, each for `connect_timeout`.
opened connect(const sdk::address& address);
/// Returns a second descriptor of the same socket.
opened duplicate(const handle& socket);
/// Ends the connection for all descriptors of the socket.
void shut_down(const handle& socket) noexcept;

}  // namespace troupe::groups::sockets
