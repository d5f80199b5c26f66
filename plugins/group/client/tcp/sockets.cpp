#include "sockets.hpp"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <system_error>

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace troupe::groups::sockets {
namespace {

using std::chrono::milliseconds;
using address_list = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

std::string text_of(int error) { return std::generic_category().message(error); }

result<address_list, std::string> resolve(const sdk::address& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const auto port = std::to_string(address.port);
  if (const int error = ::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found))
    return error == EAI_SYSTEM ? text_of(errno) : std::string{::gai_strerror(error)};
  return address_list{found, ::freeaddrinfo};
}

handle open_socket(const addrinfo& target) {
  return handle{::socket(target.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
}

bool set_option(const handle& socket, int level, int name, int value) {
  return ::setsockopt(socket.get(), level, name, &value, sizeof value) == 0;
}

/// Keepalive probes cover an idle connection. The user timeout covers unacknowledged data, and also
/// replaces the count of the probes.
bool limit_silence(const handle& socket) {
  constexpr auto limit_ms = static_cast<int>(milliseconds{silence_timeout}.count());
  constexpr auto idle_s = static_cast<int>(silence_timeout.count() / 2);
  return set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1) &&
         set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, idle_s) &&
         set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 1) &&
         set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, limit_ms);
}

/// Returns zero, or the value of `errno`.
int start_listening(const handle& socket, const addrinfo& target) {
  const bool listens = socket.get() >= 0 && limit_silence(socket) &&
                       set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1) &&
                       ::bind(socket.get(), target.ai_addr, target.ai_addrlen) == 0 &&
                       ::listen(socket.get(), SOMAXCONN) == 0;
  return listens ? 0 : errno;
}

/// Returns zero, or the value of `errno`.
int establish(const handle& socket, const addrinfo& target) {
  if (socket.get() < 0 || !limit_silence(socket)) return errno;
  if (::connect(socket.get(), target.ai_addr, target.ai_addrlen) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  const auto deadline = std::chrono::steady_clock::now() + connect_timeout;
  for (pollfd wanted{socket.get(), POLLOUT, 0}; wanted.revents == 0;) {
    const auto left = std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
    const int ready = ::poll(&wanted, 1, std::max(static_cast<int>(left.count()), 0));
    if (ready == 0) return ETIMEDOUT;
    if (ready < 0 && errno != EINTR) return errno;
  }
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

}  // namespace

handle::~handle() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

opened listen(const sdk::address& address) {
  const auto targets = resolve(address);
  if (!targets) return targets.error();
  int error = 0;
  for (const auto* target = targets->get(); target != nullptr; target = target->ai_next) {
    auto socket = open_socket(*target);
    error = start_listening(socket, *target);
    if (error == 0) return socket;
    // With the name's next address, the other members would reach the process that has this one.
    if (error == EADDRINUSE) break;
  }
  return text_of(error);
}

opened connect(const sdk::address& address) {
  const auto targets = resolve(address);
  if (!targets) return targets.error();
  int error = 0;
  for (const auto* target = targets->get(); target != nullptr; target = target->ai_next) {
    auto socket = open_socket(*target);
    error = establish(socket, *target);
    if (error == 0) return socket;
  }
  return text_of(error);
}

opened duplicate(const handle& socket) {
  handle copy{::fcntl(socket.get(), F_DUPFD_CLOEXEC, 0)};
  if (copy.get() < 0) return text_of(errno);
  return copy;
}

void shut_down(const handle& socket) noexcept { ::shutdown(socket.get(), SHUT_RDWR); }

}  // namespace troupe::groups::sockets
