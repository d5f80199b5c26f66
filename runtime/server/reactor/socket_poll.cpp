#include "runtime/server/reactor/socket_poll.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <kj/debug.h>

#include "runtime/server/reactor/accepted_socket.hpp"
#include "runtime/base/io/replay_stream.hpp"

namespace troupe::reactor {
namespace {

constexpr std::size_t sockets_per_poll = 256;
/// Fewer are not worth the ring.
constexpr std::size_t worth_a_ring = 3;
/// What is read ahead is used before the next ones are read: it is still in the processor's cache.
constexpr std::size_t sockets_read_together = 32;
/// While its owner does not read, a connection holds so much beside what the owner counts.
constexpr std::size_t bytes_read_ahead = 4096;
/// Smaller writes may share a packet.
constexpr std::size_t min_record_bytes = 1024;

// On Linux the same as EWOULDBLOCK.
bool would_block(long error) noexcept { return error == EAGAIN; }

/// The address of an IP socket's end without its port, with IPv4 mapped into IPv6.
in6_addr host_of(const sockaddr_storage& address) noexcept {
  if (address.ss_family == AF_INET6)
    return reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
  in6_addr mapped{};
  mapped.s6_addr[10] = mapped.s6_addr[11] = 0xff;
  std::memcpy(&mapped.s6_addr[12], &reinterpret_cast<const sockaddr_in&>(address).sin_addr, 4);
  return mapped;
}

/// Whether the other end has a loopback address, or the same address as this end.
bool is_local(int fd) noexcept {
  sockaddr_storage peer{}, own{};
  socklen_t peer_size = sizeof peer, own_size = sizeof own;
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &peer_size) != 0) return false;
  if (peer.ss_family == AF_UNIX) return true;
  const auto peer_host = host_of(peer);
  if (IN6_IS_ADDR_V4MAPPED(&peer_host) && peer_host.s6_addr[12] == IN_LOOPBACKNET) return true;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&own), &own_size) != 0) return false;
  const auto own_host = host_of(own);
  return std::memcmp(&peer_host, &own_host, sizeof own_host) == 0;
}

bool limits_unsent_bytes(int fd) noexcept {
  int limit = 0;
  socklen_t size = sizeof limit;
  return ::getsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &limit, &size) == 0 && limit > 0;
}

/// Leaves the set by itself. Closing the descriptor would not do while a child process has it too,
/// between fork(2) and exec(2): epoll would go on to tell of it.
class socket final : public sdk::byte_stream {
public:
  /// `set` is the epoll set that it will be in.
  socket(int set, kj::AutoCloseFd fd, sdk::byte_stream_events& events, bool counts_only_local)
      : set_(set), fd_(kj::mv(fd)), events_(events), counts_(!counts_only_local || is_local(fd_)) {}
  ~socket() noexcept override {  // closing may throw, and must not here
    if (fd_.get() >= 0) ::epoll_ctl(set_, EPOLL_CTL_DEL, fd_, nullptr);
  }

  [[nodiscard]] int fd() const noexcept { return fd_; }
  /// Whether `on_served` counts this socket.
  [[nodiscard]] bool counts() const noexcept { return counts_; }
  [[nodiscard]] kj::AutoCloseFd take() { return kj::mv(fd_); }

  /// What epoll says has become possible. `tell` has to follow.
  void note(std::uint32_t what) noexcept {
    if ((what & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) at_end_ = true;
    if (concerns_input(what)) may_read_ = true;
  }
  void tell(std::uint32_t what) {
    if (concerns_input(what)) events_.readable();
    if ((what & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0 && std::exchange(waits_to_write_, false))
      events_.writable();
  }

  [[nodiscard]] bool may_read() const noexcept override { return may_read_ || has_read_ahead(); }

  outcome read(std::span<char> to) override {
    const auto taken = take_ahead(to);
    // The rest of a large message as well, or its owner would need another turn.
    const auto got = taken < to.size() ? receive(to.subspan(taken)) : outcome{};
    if (taken == 0) return got;
    if (got.what == status::end || got.what == status::broken) end_ = got;
    return {status::done, taken + got.bytes};
  }

  outcome write(std::string_view bytes) override {
    const int flags = MSG_NOSIGNAL | (ends_record(bytes.size()) ? MSG_EOR : 0);
    const auto written =
        have_written(result_of([&] { return ::send(fd_, bytes.data(), bytes.size(), flags); }));
    record_bytes_ =
        (flags & MSG_EOR) != 0 && written.bytes == bytes.size() ? 0 : record_bytes_ + written.bytes;
    return written;
  }
  outcome have_written(long result) {
    if (result > 0) return {status::done, static_cast<std::size_t>(result)};
    if (result < 0 && !would_block(-result)) return failed(-result);
    waits_to_write_ = true;
    return {status::wait};
  }

  [[nodiscard]] bool has_read_ahead() const noexcept { return !ahead_.empty() || end_; }
  /// What a receive together with others gave. `room` is its own until `keep_ahead`.
  void read_ahead(long result, std::span<const char> room) {
    const auto got = have_read(result, room.size());
    if (got.what == status::done)
      ahead_ = room.first(got.bytes);
    else if (got.what != status::wait)
      end_ = got;
  }
  /// Whoever does not want to read now gets it later.
  void keep_ahead() {
    if (ahead_.empty() || !kept_.empty()) return;
    kept_.assign(ahead_.begin(), ahead_.end());
    ahead_ = kept_;
  }

  /// Bytes that were read before the socket was adopted.
  void put_back(const std::string& unread) {
    kept_ = unread;
    ahead_ = kept_;
  }

  bool end_output() override { return ::shutdown(fd_, SHUT_WR) == 0; }

  [[nodiscard]] std::string error() const override { return std::strerror(error_); }

private:
  static bool concerns_input(std::uint32_t what) noexcept {
    return (what & ~static_cast<std::uint32_t>(EPOLLOUT)) != 0;
  }
  /// The kernel checks `TCP_NOTSENT_LOWAT` only when it begins a new buffer, and appends up to
  /// 64 KiB to the last one. `MSG_EOR` ends that buffer, so the owner's limit holds.
  bool ends_record(std::size_t bytes) {
    if (record_bytes_ + bytes < min_record_bytes) return false;
    if (!limits_unsent_) limits_unsent_ = limits_unsent_bytes(fd_);
    return *limits_unsent_;
  }
  std::size_t take_ahead(std::span<char> to) {
    const auto size = std::min(to.size(), ahead_.size());
    std::copy_n(ahead_.begin(), size, to.begin());
    ahead_ = ahead_.subspan(size);
    if (ahead_.empty()) std::string{}.swap(kept_);
    return size;
  }
  outcome receive(std::span<char> to) {
    if (end_) return *end_;
    if (!may_read_) return {status::wait};
    return have_read(result_of([&] { return ::recv(fd_, to.data(), to.size(), 0); }), to.size());
  }
  /// `result` is as of recv(2), with -errno for -1.
  outcome have_read(long result, std::size_t asked) {
    if (result > 0) {
      const auto size = static_cast<std::size_t>(result);
      // Less than asked for means that there was no more; what comes later is told of. The end
      // alone is told of only once, perhaps together with these bytes.
      may_read_ = size == asked || at_end_;
      return {status::done, size};
    }
    if (result == 0) return {status::end};
    if (!would_block(-result)) return failed(-result);
    may_read_ = false;
    return {status::wait};
  }
  template <class F>
  static long result_of(F call) {
    for (;;) {
      const auto result = call();
      if (result >= 0) return result;
      if (errno != EINTR) return -errno;
    }
  }
  outcome failed(long error) noexcept {
    error_ = static_cast<int>(error);
    return {status::broken};
  }

  const int set_;
  kj::AutoCloseFd fd_;
  sdk::byte_stream_events& events_;
  const bool counts_;
  std::span<const char> ahead_;  ///< received and not read yet
  std::string kept_;             ///< holds that if nobody wanted it at once
  std::optional<outcome> end_;   ///< the end, or an error, that was received ahead
  std::size_t record_bytes_ = 0;       ///< Written since the last `MSG_EOR`.
  std::optional<bool> limits_unsent_;  ///< The owner sets the limit before its first write.
  int error_ = 0;
  bool may_read_ = false;  ///< there may be more than what was received ahead
  bool at_end_ = false;
  bool waits_to_write_ = false;
};

kj::AutoCloseFd make_epoll() {
  const int fd = ::epoll_create1(EPOLL_CLOEXEC);
  KJ_REQUIRE(fd >= 0, "epoll_create1 failed; check the limit of open files (ulimit -n)");
  return kj::AutoCloseFd{fd};
}

accepted_socket* socket_below(kj::AsyncIoStream& connection) {
  auto* const replay = dynamic_cast<replay_stream*>(&connection);
  return dynamic_cast<accepted_socket*>(replay ? &replay->connection() : &connection);
}

}  // namespace

std::optional<detached_socket> detach(kj::AsyncIoStream& connection) {
  auto* const replay = dynamic_cast<replay_stream*>(&connection);
  auto* const accepted = socket_below(connection);
  if (accepted && replay) accepted->drop_stream();
  if (!accepted || !accepted->is_fresh()) return std::nullopt;
  return detached_socket{accepted->take(), replay ? replay->unread() : std::string{}};
}

socket_poll::socket_poll(kj::UnixEventPort& port, bool io_uring,
                         std::function<void(std::size_t)> on_served, bool counts_only_local)
    : on_served_(std::move(on_served)), counts_only_local_(counts_only_local),
      may_have_ring_(io_uring), epoll_(make_epoll()),
      observer_(port, epoll_, kj::UnixEventPort::FdObserver::OBSERVE_READ) {
  watch();
}

socket_poll::~socket_poll() noexcept = default;

std::unique_ptr<sdk::byte_stream> socket_poll::adopt(kj::Own<kj::AsyncIoStream>& connection,
                                                     sdk::byte_stream_events& events) {
  auto detached = detach(*connection);
  if (!detached) return nullptr;
  auto made = attach(*detached, events);
  if (made)
    connection = nullptr;
  else
    socket_below(*connection)->give_back(kj::mv(detached->fd));
  return made;
}

std::unique_ptr<sdk::byte_stream> socket_poll::attach(detached_socket& from,
                                                      sdk::byte_stream_events& events) {
  auto made = std::make_unique<socket>(epoll_.get(), kj::mv(from.fd), events, counts_only_local_);
  epoll_event wanted{};
  wanted.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  wanted.data.ptr = made.get();
  if (::epoll_ctl(epoll_, EPOLL_CTL_ADD, made->fd(), &wanted) != 0) {
    from.fd = made->take();
    return nullptr;
  }
  made->put_back(std::exchange(from.unread, {}));
  return made;
}

void socket_poll::watch() {
  watching_ =
      observer_.whenBecomesReadable().then([this] { again_.arm(); }).eagerlyEvaluate(nullptr);
}

void socket_poll::poll() {
  std::array<epoll_event, sockets_per_poll> events;
  const int count = ::epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), 0);
  std::size_t others = 0;
  for (auto left = std::span{events}.first(static_cast<std::size_t>(std::max(count, 0)));
       !left.empty();) {
    const auto some = left.first(std::min(left.size(), sockets_read_together));
    left = left.subspan(some.size());
    for (const auto& one : some) {
      auto* const ready = static_cast<socket*>(one.data.ptr);
      ready->note(one.events);
      if (ready->counts() && std::exchange(last_, ready) != ready) ++others;
    }
    receive_ahead(some);
    for (const auto& one : some) {
      auto& told = *static_cast<socket*>(one.data.ptr);
      told.tell(one.events);
      told.keep_ahead();
    }
  }
  if (on_served_ && count > 0) on_served_(others);
  if (count == static_cast<int>(events.size())) {
    again_.arm();
  } else {
    watch();
  }
}

io_ring* socket_poll::ring() {
  if (std::exchange(may_have_ring_, false)) ring_ = io_ring::make();
  return ring_.get();
}

void socket_poll::receive_ahead(std::span<const epoll_event> from) {
  if (from.size() < worth_a_ring || !ring()) return;
  if (ahead_.empty()) ahead_.resize(sockets_read_together * bytes_read_ahead);
  transfers_.clear();
  std::array<socket*, sockets_read_together> whose{};
  for (const auto& one : from) {
    auto* const to = static_cast<socket*>(one.data.ptr);
    if ((one.events & EPOLLIN) == 0 || to->has_read_ahead()) continue;
    const auto index = transfers_.size();
    whose[index] = to;
    transfers_.push_back({to->fd(), ahead_.data() + index * bytes_read_ahead, bytes_read_ahead});
  }
  ring_->receive(transfers_);
  for (std::size_t i = 0; i < transfers_.size(); ++i)
    whose[i]->read_ahead(transfers_[i].result,
                         std::span{ahead_}.subspan(i * bytes_read_ahead, bytes_read_ahead));
}

void socket_poll::write_all(std::span<sdk::joint_write> what) {
  if (what.size() < worth_a_ring || !ring()) return direct_streams::write_all(what);
  transfers_.clear();
  for (auto& one : what) {
    if (const auto* direct = dynamic_cast<socket*>(one.to))
      transfers_.push_back({direct->fd(), const_cast<char*>(one.bytes.data()), one.bytes.size()});
    else
      one.outcome = one.to->write(one.bytes);
  }
  ring_->send(transfers_);
  auto sent = transfers_.begin();
  for (auto& one : what)
    if (auto* direct = dynamic_cast<socket*>(one.to))
      one.outcome = direct->have_written((sent++)->result);
}

}  // namespace troupe::reactor
