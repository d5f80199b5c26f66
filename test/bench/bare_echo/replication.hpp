/// Replication for the bare servers: the leader streams its log to each follower, and a follower
/// answers with the number of bytes that it has synced. There are no elections and no recovery.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <system_error>
#include <vector>

namespace bare {

inline void require(bool condition, const char* action) {
  if (!condition) throw std::system_error{errno, std::generic_category(), action};
}

inline sockaddr_in loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  return address;
}

inline void disable_nagle(int fd) {
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

/// The leader's links to its followers. Without followers, the leader is a majority by itself.
class followers {
public:
  /// Connects to the follower that listens on `port`.
  void add(int port) {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const auto address = loopback(port);
    require(::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0,
            "cannot connect to a follower");
    disable_nagle(fd);
    links_.push_back({fd, POLLIN, 0});
    synced_.push_back(0);
  }

  /// Blocks while a follower is a whole socket buffer behind.
  void send(std::string_view batch) {
    if (batch.empty()) return;
    for (const auto& link : links_)
      require(::send(link.fd, batch.data(), batch.size(), MSG_NOSIGNAL) == std::ssize(batch),
              "cannot send to a follower");
    sent_ += batch.size();
  }

  /// Returns when enough followers have synced everything sent to be a majority with the leader.
  void await_majority() {
    while (up_to_date() < (links_.size() + 1) / 2) {
      require(::poll(links_.data(), links_.size(), -1) > 0 || errno == EINTR, "poll");
      for (std::size_t i = 0; i < links_.size(); ++i) {
        if (links_[i].revents == 0) continue;
        constexpr ssize_t size = sizeof(std::uint64_t);
        require(::recv(links_[i].fd, &synced_[i], size, MSG_WAITALL) == size, "a follower is gone");
      }
    }
  }

private:
  [[nodiscard]] std::size_t up_to_date() const {
    std::size_t count = 0;
    for (const auto synced : synced_)
      count += synced == sent_ ? 1 : 0;
    return count;
  }

  std::vector<pollfd> links_;
  std::vector<std::uint64_t> synced_;  ///< Bytes that each follower has acknowledged.
  std::uint64_t sent_ = 0;             ///< Bytes sent to every follower.
};

}  // namespace bare
