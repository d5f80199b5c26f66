#include "runtime/cli/migrate/live_server.hpp"

#include <charconv>
#include <optional>
#include <string_view>

#include <kj/async-io.h>

#include <troupe/base/text.hpp>

namespace troupe::cli::migrate {
namespace {

constexpr std::size_t max_srvr_bytes = std::size_t{64} * 1024;
constexpr auto srvr_timeout = 5 * kj::SECONDS;

/// @throws kj::Exception
std::string fetch_srvr(const std::string& address) {
  auto io = kj::setupAsyncIo();
  auto reply = io.provider->getNetwork()
                   .parseAddress(address.c_str())
                   .then([](kj::Own<kj::NetworkAddress> resolved) {
                     return resolved->connect().attach(kj::mv(resolved));
                   })
                   .then([](kj::Own<kj::AsyncIoStream> link) {
                     auto& stream = *link;
                     return stream.write("srvr", 4)
                         .then([&stream] { return stream.readAllText(max_srvr_bytes); })
                         .attach(kj::mv(link));
                   });
  return io.provider->getTimer()
      .timeoutAfter(srvr_timeout, kj::mv(reply))
      .wait(io.waitScope)
      .cStr();
}

std::string_view srvr_field(std::string_view reply, std::string_view prefix) {
  for (const auto line : split(reply, "\r\n"))
    if (line.starts_with(prefix)) return line.substr(prefix.size());
  return {};
}

}  // namespace

result<live_server> query_server(sdk::address listen) {
  // The JVM binds either wildcard to IPv4 too.
  if (listen.host.find_first_not_of("0.:") == std::string::npos) listen.host = "127.0.0.1";
  const auto address = sdk::to_string(listen);
  std::string reply;
  try {
    reply = fetch_srvr(address);
  } catch (const kj::Exception& problem) {
    return failure{address + " does not answer the command srvr (" +
                   problem.getDescription().cStr() + ')'};
  }
  live_server server{std::string{srvr_field(reply, "Mode: ")}, {}};
  const auto digits = srvr_field(reply, "Zxid: 0x");
  const auto* const end = digits.data() + digits.size();
  if (server.mode.empty() ||
      std::from_chars(digits.data(), end, server.last.value, 16).ec != std::errc{})
    return failure{address +
                   " answers the command srvr without a zxid, as a server without a quorum does"};
  return server;
}

}  // namespace troupe::cli::migrate
