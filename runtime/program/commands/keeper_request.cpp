#include "runtime/program/commands/keeper_request.hpp"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

namespace troupe::cli {
namespace {

/// The three streams, and the socket for orders.
using passed_descriptors = std::array<int, 4>;

struct request_writer {
  template <class Value>
  void operator()(const Value& value) {
    if constexpr (requires { value.second; }) {
      (*this)(value.first);
      (*this)(value.second);
    } else if constexpr (std::is_trivially_copyable_v<Value>) {
      bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
    } else {
      (*this)(value.size());
      for (const auto& element : value)
        (*this)(element);
    }
  }
  void operator()(const std::string& text) {
    (*this)(text.size());
    bytes += text;
  }

  std::string bytes;
};

struct request_reader {
  template <class Value>
  void operator()(Value& value) {
    if constexpr (requires { value.second; }) {
      (*this)(value.first);
      (*this)(value.second);
    } else if constexpr (std::is_trivially_copyable_v<Value>) {
      take(sizeof value).copy(reinterpret_cast<char*>(&value), sizeof value);
    } else {
      value.resize(take_size());
      for (auto& element : value)
        (*this)(element);
    }
  }
  void operator()(std::string& text) { text = take(take_size()); }

  std::string_view take(std::size_t size) {
    return std::exchange(bytes, bytes.substr(size)).substr(0, size);
  }
  std::size_t take_size() {
    std::size_t size = 0;
    (*this)(size);
    return size;
  }

  std::string_view bytes;
};

/// The binding stops compiling when the options get another field.
template <class Options, class Visitor>
void visit_sent_fields(Options& options, Visitor& visit) {
  auto& [words, variables, streams, grace, scratch, directory, inherits, pool] = options;
  [&visit](auto&... fields) { (visit(fields), ...); }(words, variables, grace, scratch, directory,
                                                      inherits);
}

/// The arguments of `sendmsg` and `recvmsg`.
struct request_packet {
  explicit request_packet(std::string& bytes) : body{bytes.data(), bytes.size()} {
    header.msg_iov = &body;
    header.msg_iovlen = 1;
    header.msg_control = ancillary;
    header.msg_controllen = sizeof ancillary;
  }
  request_packet(const request_packet&) = delete;

  cmsghdr* rights() { return reinterpret_cast<cmsghdr*>(ancillary); }

  iovec body;
  alignas(cmsghdr) char ancillary[CMSG_SPACE(sizeof(passed_descriptors))] = {};
  msghdr header{};
};

}  // namespace

bool send_keeper_request(int control, const process_tree_options& options, int orders) {
  request_writer writer;
  visit_sent_fields(options, writer);
  const passed_descriptors passed{options.streams[0], options.streams[1], options.streams[2],
                                  orders};
  request_packet packet{writer.bytes};
  packet.rights()->cmsg_len = CMSG_LEN(sizeof passed);
  packet.rights()->cmsg_level = SOL_SOCKET;
  packet.rights()->cmsg_type = SCM_RIGHTS;
  std::memcpy(CMSG_DATA(packet.rights()), passed.data(), sizeof passed);
  return ::sendmsg(control, &packet.header, MSG_NOSIGNAL | MSG_DONTWAIT) > 0;
}

std::optional<keeper_request> receive_keeper_request(int control) {
  ssize_t size = 0;
  while ((size = ::recv(control, nullptr, 0, MSG_PEEK | MSG_TRUNC)) < 0 && errno == EINTR) {
  }
  if (size <= 0) return std::nullopt;
  std::string bytes(static_cast<std::size_t>(size), '\0');
  request_packet packet{bytes};
  or_throw(static_cast<int>(::recvmsg(control, &packet.header, MSG_CMSG_CLOEXEC)), "recvmsg");
  passed_descriptors passed{};
  if (packet.rights()->cmsg_len != CMSG_LEN(sizeof passed))
    throw std::system_error(EMFILE, std::generic_category(), "recvmsg");
  std::memcpy(passed.data(), CMSG_DATA(packet.rights()), sizeof passed);

  keeper_request request;
  request_reader reader{bytes};
  visit_sent_fields(request.options, reader);
  for (std::size_t i = 0; i < request.streams.size(); ++i) {
    request.streams[i] = kj::AutoCloseFd{passed[i]};
    request.options.streams[i] = passed[i];
  }
  request.orders = kj::AutoCloseFd{passed.back()};
  return request;
}

}  // namespace troupe::cli
