#include "proxy_client.hpp"

#include <array>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/tls_stream.hpp>

namespace triggers {
namespace {

using owned_stream = kj::Own<kj::AsyncIoStream>;

/// A TLS server waits for its client, so no byte follows the proxy's response to CONNECT.
class tunnel_opener {
public:
  tunnel_opener(owned_stream socket, const http_proxy& proxy, const std::string& address)
      : socket_(kj::mv(socket)),
        request_(troupe::formatted("CONNECT {} HTTP/1.1\r\nHost: {}\r\n", address, address)) {
    if (!proxy.authorization.empty())
      request_ += troupe::formatted("Proxy-Authorization: {}\r\n", proxy.authorization);
    request_ += "\r\n";
  }

  kj::Promise<owned_stream> open() {
    return socket_->write(request_.data(), request_.size()).then([this] { return read_head(); });
  }

private:
  static kj::Exception failure(const std::string& text) {
    return {kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(text.c_str())};
  }

  kj::Promise<owned_stream> read_head() {
    constexpr std::string_view version = "HTTP/1.1 ";
    const std::string_view head{head_.data(), size_};
    if (head.starts_with("HTTP/1.") && head.find("\r\n\r\n") != std::string_view::npos) {
      const std::string status{head.substr(version.size(), 3)};
      if (status.starts_with('2')) return kj::mv(socket_);
      return failure("it has refused CONNECT with status " + status);
    }
    if (size_ == head_.size()) return failure("its response to CONNECT is invalid");
    return socket_->tryRead(head_.data() + size_, 1, head_.size() - size_)
        .then([this](std::size_t more) -> kj::Promise<owned_stream> {
          if (more == 0) return failure("it has closed the connection without a response");
          size_ += more;
          return read_head();
        });
  }

  owned_stream socket_;
  std::string request_;
  std::array<char, 8192> head_{};
  std::size_t size_ = 0;
};

}  // namespace

kj::Promise<owned_stream> connect_through_proxy(sdk::ports& ports, const settings& options,
                                                const http_url& url) {
  auto connected = ports.network.parseAddress(options.proxy->address.c_str(), 0)
                       .then([](kj::Own<kj::NetworkAddress>&& address) {
                         auto socket = address->connect();
                         return socket.attach(kj::mv(address));
                       });
  if (!url.is_secure) return connected;
  return connected
      .then([&options, address = url.host_and_port()](owned_stream&& socket) {
        auto opener = kj::heap<tunnel_opener>(kj::mv(socket), *options.proxy, address);
        auto tunnel = opener->open();
        return tunnel.attach(kj::mv(opener));
      })
      .then([&ports, &options, host = url.host_name()](owned_stream&& tunnel) {
        return troupe::tls::handshake(
            kj::mv(tunnel),
            troupe::tls::engine::client(*options.webhook_cas, host, ports.clock.wall()));
      })
      .then([](kj::Own<troupe::tls::stream>&& secured) -> owned_stream { return kj::mv(secured); });
}

}  // namespace triggers
