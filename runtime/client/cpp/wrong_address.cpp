#include "runtime/client/cpp/wrong_address.hpp"

#include <memory>

#include <troupe/base/text.hpp>

#include "runtime/client/cpp/address_advice.hpp"
#include "runtime/client/cpp/dial.hpp"

namespace troupe::client {
namespace {

/// A four-letter word for a ZooKeeper port, and an invalid request for an HTTP port.
constexpr std::string_view port_probe = "srvr / \r\n\r\n";
constexpr std::size_t probe_reply_bytes = 14;

std::string explain_reply(const std::string& server, std::string_view reply) {
  if (reply.starts_with("HTTP/"))
    return formatted("{} is an HTTP port{}", server, native_port_advice(server));
  for (const auto* const start : {"Zookeeper", "This ZooKeeper", "srvr is not"})
    if (reply.starts_with(start))
      return formatted("{} is a ZooKeeper port{}", server, native_port_advice(server));
  return {};
}

kj::Promise<std::string> send_probe(kj::Own<kj::AsyncIoStream> stream) {
  const auto reply = std::make_shared<std::string>(probe_reply_bytes, '\0');
  auto& socket = *stream;
  return socket.write(port_probe.data(), port_probe.size())
      .then(
          [&socket, reply] { return socket.tryRead(reply->data(), reply->size(), reply->size()); })
      .then([reply](std::size_t size) { return reply->substr(0, size); })
      .attach(kj::mv(stream));
}

}  // namespace

kj::Promise<std::string> explain_port(const environment& around, const std::string& server,
                                      const std::optional<tls::settings>& tls) {
  auto reply = resolve(around.network, server).then([server, tls](address_list&& addresses) {
    auto stream = dial(kj::mv(addresses[0]), server, tls);
    for (auto& next : addresses.slice(1, addresses.size())) {
      stream = stream.catch_([address = kj::mv(next), server, tls](kj::Exception&&) mutable {
        return dial(kj::mv(address), server, tls);
      });
    }
    return stream.then([](kj::Own<kj::AsyncIoStream>&& open) { return send_probe(kj::mv(open)); });
  });
  return around.timer.timeoutAfter(1 * kj::SECONDS, kj::mv(reply))
      .then([server](std::string&& bytes) { return explain_reply(server, bytes); },
            [](kj::Exception&&) { return std::string{}; });
}

}  // namespace troupe::client
