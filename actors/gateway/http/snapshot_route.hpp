/// `GET /commands/snapshot`: an online backup, as ZooKeeper 3.9 serves it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <kj/compat/http.h>

#include <troupe/roles/backup.hpp>

#include "actors/gateway/http/api/exchange.hpp"
#include "actors/gateway/http/pages.hpp"

namespace troupe::http {

[[nodiscard]] bool is_snapshot_path(std::string_view path) noexcept;

/// Rewrites ZooKeeper's `Authorization: digest USER:PASSWORD` as HTTP Basic.
void translate_digest_authorization(api_headers& headers);

/// Owns the messages that await a reply. It outlives the promises that it returns.
class snapshot_route {
public:
  struct settings {
    handle<role::backup::request> gateway;  ///< Empty without a gateway.rpc.
    role::backup::client self;
    std::uint64_t first_token = 0;  ///< Higher than any token of an earlier instance.
    nanoseconds io_timeout{0};      ///< The time in which the client must take one chunk.
    /// Empty without the API. The port then counts as one for monitoring, which may be behind a
    /// local proxy, so a loopback address grants nothing.
    std::optional<std::vector<std::string>> allowed_hosts;
  };
  using page_sender = std::function<kj::Promise<void>(page)>;

  snapshot_route(settings fixed, kj::Timer& timer)
      : settings_(std::move(fixed)), timer_(timer), next_token_(settings_.first_token) {}

  /// Answers a GET or HEAD request whose `caller` is set. `send_error` sends a whole response.
  kj::Promise<void> serve(api_connection& connection, const api_request& request,
                          const page_sender& send_error);
  void on(role::backup::reply& message);

private:
  struct download;

  kj::Promise<role::backup::reply> await_reply(std::uint64_t token);
  kj::Promise<void> respond(api_connection& connection, role::backup::reply&& opened,
                            bool is_streaming, bool is_head);
  kj::Promise<void> send_chunks(download& state);
  [[nodiscard]] kj::Duration io_timeout() const {
    return settings_.io_timeout.count() * kj::NANOSECONDS;
  }

  const settings settings_;
  kj::Timer& timer_;
  std::uint64_t next_token_;
  std::map<std::uint64_t, kj::Own<kj::PromiseFulfiller<role::backup::reply>>> waiting_;
};

}  // namespace troupe::http
