#include "runtime/program/cli/migrate/live_server.hpp"

#include <algorithm>
#include <optional>
#include <string_view>

#include <kj/async-io.h>
#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

namespace troupe::cli::migrate {
namespace {

constexpr std::size_t max_reply_bytes = std::size_t{64} * 1024;
constexpr auto reply_timeout = 5 * kj::SECONDS;

/// @throws kj::Exception
std::string fetch_reply(const std::string& address, std::string_view request) {
  auto io = kj::setupAsyncIo();
  auto reply = io.provider->getNetwork()
                   .parseAddress(address.c_str())
                   .then([](kj::Own<kj::NetworkAddress> resolved) {
                     return resolved->connect().attach(kj::mv(resolved));
                   })
                   .then([request](kj::Own<kj::AsyncIoStream> link) {
                     auto& stream = *link;
                     return stream.write(request.data(), request.size())
                         .then([&stream] { return stream.readAllText(max_reply_bytes); })
                         .attach(kj::mv(link));
                   });
  return io.provider->getTimer()
      .timeoutAfter(reply_timeout, kj::mv(reply))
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
    reply = fetch_reply(address, "srvr");
  } catch (const kj::Exception& problem) {
    return failure{formatted("{} does not answer the command srvr ({})", address,
                             problem.getDescription().cStr())};
  }
  const auto version = srvr_field(reply, "Zookeeper version: ");
  live_server server{std::string{srvr_field(reply, "Mode: ")},
                     {},
                     std::string{version.substr(0, version.find_first_not_of("0123456789."))}};
  auto digits = srvr_field(reply, "Zxid: 0x");
  const auto last = take_number<std::uint64_t>(digits, 16);
  if (server.mode.empty() || !last)
    return failure{address +
                   " answers the command srvr without a zxid, as a server without a quorum does"};
  server.last.value = *last;
  return server;
}

result<trial_result> query_trial(const sdk::address& http) {
  const auto address = sdk::to_string(http);
  try {
    const auto reply = fetch_reply(
        address, "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    const auto body = std::string_view{reply}.substr(std::min(reply.find('{'), reply.size()));
    const auto document = nlohmann::ordered_json::parse(body);
    const auto& trial = document.at("trial");
    const auto duration = [&](const char* key) {
      return milliseconds{trial.at(key).get<std::int64_t>()};
    };
    return trial_result{trial.at("serving").get<bool>(),
                        trial.at("members").get<std::string>(),
                        duration("following_ms"),
                        duration("lag_ms"),
                        trial.at("verified").get<std::uint64_t>(),
                        trial.at("mismatches").get<std::uint64_t>()};
  } catch (const kj::Exception& problem) {
    return failure{formatted("{} does not answer ({})", address, problem.getDescription().cStr())};
  } catch (const nlohmann::ordered_json::exception&) {
    return failure{address + " is not the HTTP port of `troupe follow`"};
  }
}

}  // namespace troupe::cli::migrate
