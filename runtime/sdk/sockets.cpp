#include <troupe/sdk/sockets.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <vector>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

#include <kj/io.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::sdk {
namespace {

std::string text_of(int family, const void* bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  inet_ntop(family, bytes, text.data(), text.size());
  return text.data();
}

peer_name name_of(const sockaddr_storage& raw) {
  if (raw.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(raw);
    return {text_of(AF_INET, &v4.sin_addr), ntohs(v4.sin_port)};
  }
  const auto& v6 = reinterpret_cast<const sockaddr_in6&>(raw);
  if (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr)) {
    return {text_of(AF_INET, &v6.sin6_addr.s6_addr[12]), ntohs(v6.sin6_port)};
  }
  return {text_of(AF_INET6, &v6.sin6_addr), ntohs(v6.sin6_port)};
}

/// Copies an address and a port into one end of a sock_diag id.
void put_diag_end(const sockaddr_storage& raw, void* address, __be16& port) {
  if (raw.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(raw);
    std::memcpy(address, &v4.sin_addr, sizeof v4.sin_addr);
    port = v4.sin_port;
    return;
  }
  const auto& v6 = reinterpret_cast<const sockaddr_in6&>(raw);
  std::memcpy(address, &v6.sin6_addr, sizeof v6.sin6_addr);
  port = v6.sin6_port;
}

failure diag_failure(int error) {
  return {"the server cannot ask the kernel for the socket's owner (sock_diag over AF_NETLINK): " +
          std::generic_category().message(error)};
}

/// Looks up the TCP socket that is bound to `from` and connected to `to`. The kernel answers within
/// the call that sends the query.
result<inet_diag_msg> find_tcp_socket(const sockaddr_storage& from, const sockaddr_storage& to) {
  struct {
    nlmsghdr head;
    inet_diag_req_v2 body;
  } query{};
  query.head.nlmsg_len = sizeof query;
  query.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  query.head.nlmsg_flags = NLM_F_REQUEST;
  query.body.sdiag_family = static_cast<std::uint8_t>(from.ss_family);
  query.body.sdiag_protocol = IPPROTO_TCP;
  query.body.idiag_states = ~0U;
  auto& id = query.body.id;
  put_diag_end(from, id.idiag_src, id.idiag_sport);
  put_diag_end(to, id.idiag_dst, id.idiag_dport);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

  const int opened =
      ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
  if (opened < 0) return diag_failure(errno);
  const kj::AutoCloseFd link{opened};
  if (::send(link.get(), &query, sizeof query, 0) < 0) return diag_failure(errno);
  // The attributes that follow are cut off.
  struct {
    nlmsghdr head;
    inet_diag_msg body;
  } answer{};
  const auto size = ::recv(link.get(), &answer, sizeof answer, 0);
  if (size < 0) return diag_failure(errno);
  if (answer.head.nlmsg_type == NLMSG_ERROR) {
    int negated = 0;
    std::memcpy(&negated, &answer.body, sizeof negated);
    return diag_failure(-negated);
  }
  if (static_cast<std::size_t>(size) < sizeof answer) return diag_failure(EBADMSG);
  return answer.body;
}

}  // namespace

std::optional<peer_name> peer_of(kj::AsyncIoStream& socket) {
  sockaddr_storage raw{};
  kj::uint length = sizeof raw;
  const auto failure = kj::runCatchingExceptions(
      [&] { socket.getpeername(reinterpret_cast<sockaddr*>(&raw), &length); });
  KJ_IF_MAYBE (error, failure) {
    if (error->getType() == kj::Exception::Type::UNIMPLEMENTED) return peer_name{"127.0.0.1", 0};
    return std::nullopt;
  }
  if (raw.ss_family == AF_INET || raw.ss_family == AF_INET6) return name_of(raw);
  return peer_name{"127.0.0.1", 0};
}

result<std::optional<std::uint32_t>> peer_owner_of(int descriptor, const peer_name& name) {
  using owner = std::optional<std::uint32_t>;
  if (descriptor < 0) return name.port == 0 ? owner{own_user_id()} : owner{};
  sockaddr_storage peer{}, own{};
  socklen_t peer_size = sizeof peer, own_size = sizeof own;
  if (::getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &peer_size) != 0 ||
      ::getsockname(descriptor, reinterpret_cast<sockaddr*>(&own), &own_size) != 0)
    return owner{};
  const auto found = find_tcp_socket(peer, own);
  if (!found) return found.error();
  // The kernel reports user 0 for a socket that its process has closed. If the socket is gone, it
  // reports a listener on the same port.
  const auto state = found->idiag_state;
  const bool is_connected =
      state == TCP_ESTABLISHED || state == TCP_FIN_WAIT1 || state == TCP_FIN_WAIT2;
  return is_connected && found->idiag_inode != 0 ? owner{found->idiag_uid} : owner{};
}

std::uint32_t own_user_id() { return ::geteuid(); }

std::optional<std::uint32_t> user_id_of(const std::string& user) {
  if (const auto number = parse_number<std::uint32_t>(user)) return number;
  std::vector<char> strings(std::size_t{64} << 10);
  passwd entry{};
  passwd* found = nullptr;
  if (::getpwnam_r(user.c_str(), &entry, strings.data(), strings.size(), &found) != 0 || !found)
    return std::nullopt;
  return found->pw_uid;
}

void keep_alive(kj::ConnectionReceiver& socket) {
  const int on = 1;
  const auto failure = kj::runCatchingExceptions(
      [&] { socket.setsockopt(SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on); });
  if (failure != nullptr) log::debug("keepalive_not_set");
}

std::uint64_t file_limit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
}

std::uint64_t reserved_files(std::uint64_t limit) {
  constexpr std::uint64_t enough = 64;
  return std::min(enough, limit / 4);
}

bool is_among_last_files(const kj::AsyncIoStream& socket, std::uint64_t limit) {
  if (limit == 0) return false;
  KJ_IF_MAYBE (descriptor, socket.getFd()) {
    return static_cast<std::uint64_t>(*descriptor) + reserved_files(limit) >= limit;
  }
  return false;
}

}  // namespace troupe::sdk
