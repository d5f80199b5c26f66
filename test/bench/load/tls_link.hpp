/// TLS for one connection of the load generator. It does not verify the server.
#pragma once

#include <poll.h>
#include <sys/types.h>

#include <cerrno>
#include <memory>
#include <string_view>

#include <openssl/ssl.h>

#include "protocol.hpp"
#include "socket.hpp"

namespace bench {

class tls_link {
public:
  /// Waits for the handshake on a connected, non-blocking socket.
  explicit tls_link(int socket) {
    constexpr int timeout_ms = 20'000;
    static SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
    ssl_.reset(SSL_new(context));
    SSL_set_fd(ssl_.get(), socket);
    SSL_set_read_ahead(ssl_.get(), 1);
    SSL_set_mode(ssl_.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    for (int result = 0; (result = SSL_connect(ssl_.get())) != 1;) {
      pollfd readable{socket, POLLIN, 0};
      if (SSL_get_error(ssl_.get(), result) != SSL_ERROR_WANT_READ ||
          ::poll(&readable, 1, timeout_ms) != 1)
        throw bench_error("the TLS handshake has failed");
    }
  }

  /// Like recv(2). It also takes all buffered records, because epoll does not report them.
  ssize_t receive(char* into, std::size_t size) {
    std::size_t total = 0;
    do {
      const int got = SSL_read(ssl_.get(), into + total, static_cast<int>(size - total));
      if (got <= 0) return total > 0 ? static_cast<ssize_t>(total) : failure(got);
      total += static_cast<std::size_t>(got);
    } while (total < size && SSL_has_pending(ssl_.get()) == 1);
    return static_cast<ssize_t>(total);
  }

  /// Like send(2).
  ssize_t send(std::string_view bytes) {
    const int sent = SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size()));
    return sent > 0 ? sent : failure(sent);
  }

private:
  ssize_t failure(int result) {
    const int error = SSL_get_error(ssl_.get(), result);
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
    return -1;
  }

  std::unique_ptr<SSL, void (*)(SSL*)> ssl_{nullptr, SSL_free};
};

}  // namespace bench
