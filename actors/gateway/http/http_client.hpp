/// One connection of an HTTP client.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <kj/compat/http.h>

#include <troupe/base/time.hpp>
#include <troupe/base/traffic_meter.hpp>

#include "actors/gateway/http/access/access_control.hpp"
#include "actors/gateway/http/api/exchange.hpp"
#include "actors/gateway/http/client_socket.hpp"
#include "actors/gateway/http/pages.hpp"
#include "actors/gateway/http/snapshot_route.hpp"

namespace troupe::http {

class http_client;

/// The gateway, seen from its connections. Calls come on the reactor's thread.
class client_owner {
public:
  virtual ~client_owner() = default;
  /// The page for a request. Fails only if the gateway ends.
  /// `caller` is for the page of a recipe.
  virtual kj::Promise<page> ask(kj::HttpMethod method, kj::StringPtr url, identities caller) = 0;
  virtual kj::Promise<zookeeper_clients> ask_zookeeper_clients(bool privileged) = 0;
  /// Resolves to whether `access` now has the leader's policy.
  virtual kj::Promise<bool> sync_policy() = 0;
  /// An answer has left, or its client has.
  virtual void answered(http_client& by, unsigned status) = 0;
  virtual traffic_meter& traffic() = 0;
  virtual kj::Timer& timer() = 0;
  virtual monotonic_time now() = 0;
  /// Whether the option `public_url` is set.
  [[nodiscard]] virtual bool is_behind_proxy() const = 0;
  /// The current value of the header Date.
  virtual const std::string& date() = 0;
  /// The headers that every page has, or every response of the API.
  virtual kj::HttpHeaders new_headers(bool for_api) = 0;
  [[nodiscard]] virtual kj::HttpHeaderId allow_header() const = 0;
  /// Whether a connection ends with the answer whose head is sent next.
  virtual void end_with_answer(bool ends) = 0;
  /// Null unless the API is switched on.
  virtual api_context* api() = 0;
  virtual snapshot_route& snapshots() = 0;
  [[nodiscard]] virtual const access_control& access() const = 0;
};

/// Answers the requests of one connection, one after another.
class http_client final : public kj::HttpService, public api_connection {
public:
  http_client(std::uint64_t number, client_owner& owner, nanoseconds send_timeout,
              client_identity identity)
      : number_(number), owner_(owner), send_timeout_(send_timeout), peer_(identity.address),
        identity_(std::move(identity)), silent_since_(owner.now()) {}
  ~http_client() noexcept {}

  /// Returns the stream for KJ's server. The promise given to `serve` must own it.
  kj::Own<kj::AsyncIoStream> adopt(kj::Own<kj::AsyncIoStream> socket);

  kj::Promise<void> request(kj::HttpMethod method, kj::StringPtr url,
                            const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                            Response& response) override;

  [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
  /// Whether an answer is being made or sent.
  [[nodiscard]] bool busy() const noexcept { return in_request_ && !receiving_; }
  [[nodiscard]] monotonic_time silent_since() const noexcept { return silent_since_; }
  /// The caller of the backup that is being sent, or null.
  [[nodiscard]] identities backup_caller() const { return sends_backup_ ? caller_ : nullptr; }
  [[nodiscard]] bool uses_withdrawn_token() const {
    return in_request_ && access().has_withdrawn_token(identity_);
  }
  /// What reads and answers requests; dropping it closes the connection.
  void serve(kj::Promise<void> serving) { serving_ = kj::mv(serving); }

private:
  kj::Promise<void> route(kj::HttpMethod method, kj::StringPtr url, const kj::HttpHeaders& headers,
                          kj::AsyncInputStream& body);
  kj::Promise<void> serve_page(kj::HttpMethod method, kj::StringPtr url,
                               const kj::HttpHeaders& headers);
  kj::Promise<void> send(page what, bool head, Response& response);
  kj::Promise<void> reject(const framing_error& error);
  kj::Promise<void> end_unframed(kj::Promise<void> answer);
  void check_socket_owner();
  void report_traffic(std::size_t received, std::size_t sent);

  [[nodiscard]] const std::string& peer_address() const override { return identity_.address; }
  api_caller identify(const api_headers& headers) override;
  [[nodiscard]] const access_control& access() const override { return owner_.access(); }
  void require_admin(const api_request& request) override;
  void explain_denial(api_error& error) const override;
  kj::Promise<zookeeper_clients> ask_zookeeper_clients(bool privileged) override;
  [[nodiscard]] bool is_http_1_0() const override { return is_http_1_0_; }
  kj::HttpHeaders new_headers() override { return owner_.new_headers(true); }
  kj::Promise<void> send_continue() override;
  void body_received() override { receiving_ = false; }
  void close_after_response() override { asked_for_end_ = true; }
  kj::Promise<void> when_closed() override { return socket_->when_closed(); }
  kj::Own<kj::AsyncOutputStream> send_head(unsigned status, const char* text,
                                           const kj::HttpHeaders& headers,
                                           kj::Maybe<std::uint64_t> size) override;

  const std::uint64_t number_;
  client_owner& owner_;
  const nanoseconds send_timeout_;
  const std::string peer_;  ///< `identity_` has this address unless a proxy may be behind it.
  client_identity identity_;
  monotonic_time silent_since_;
  client_socket* socket_ = nullptr;  ///< Owned by `serving_`.
  Response* response_ = nullptr;     ///< Valid while `in_request_` is set.
  bool in_request_ = false;
  bool receiving_ = false;  ///< The body of the current request has not arrived yet.
  bool sends_backup_ = false;
  bool is_http_1_0_ = false;
  bool asked_for_end_ = false;
  unsigned status_ = 0;
  bool request_unreported_ = false;  ///< `troupe top` does not count the current request yet.
  session_id session_;               ///< The session that the current request names, or zero.
  identities caller_;                ///< The identities of the current request, once known.
  /// Set once a response without framing has begun. It resolves when the head is written.
  std::optional<kj::ForkedPromise<void>> unframed_head_;
  kj::Promise<void> serving_ = nullptr;
};

/// Sends a page as the answer to a request, with every header that it needs.
kj::Promise<void> send_page(page what, bool head, client_owner& owner,
                            kj::HttpService::Response& response);

}  // namespace troupe::http
