/// Calls of webhooks, to the hosts that the deployment file allows.
#pragma once

#include <optional>
#include <string>

#include <kj/async.h>
#include <kj/compat/http.h>

#include <troupe/sdk/leader_task.hpp>

#include "settings.hpp"

namespace triggers {

/// Returns why the URL must not be called, or nothing.
[[nodiscard]] std::optional<std::string> webhook_objection(const settings& options,
                                                           const std::string& url);

struct action_outcome {
  std::string error;                      ///< Empty after a success.
  troupe::milliseconds retry_after = {};  ///< The shortest pause that the receiver has asked for.
  std::string answer = {};                ///< The response's status, and an excerpt of its body.
  bool is_rate_limited = false;           ///< The status was 429.
};

class webhook_client {
public:
  webhook_client(sdk::leader_context& context, const settings& options)
      : context_(context), options_(options) {}

  /// Posts an event on a new connection, and follows no redirect. Only a status from 200 to 299
  /// is a success.
  kj::Promise<action_outcome> post(const std::string& url, const std::string& id,
                                   const std::string& event);
  /// The body of a successful response is read only with `wants_answer`.
  kj::Promise<action_outcome> post_to_receiver(const std::string& name, const std::string& id,
                                               const std::string& body, bool wants_answer = false);

private:
  struct request {
    receiver to;
    std::string id, body;
    bool is_named = false;  ///< Errors omit even the host.
    bool wants_answer = false;
  };

  kj::Promise<action_outcome> run(request posted);
  kj::Promise<kj::Own<kj::HttpClient>> connect(const receiver& to);
  /// Returns null for a direct connection.
  [[nodiscard]] const http_proxy* proxy_for(const receiver& to) const {
    return options_.proxy && !to.is_direct ? &*options_.proxy : nullptr;
  }
  kj::HttpHeaders headers_of(const request& posted);
  kj::Promise<action_outcome> send(kj::HttpClient& client, const request& posted);
  kj::Promise<action_outcome> read_outcome(kj::HttpClient::Response response,
                                           const request& posted);

  sdk::leader_context& context_;
  const settings& options_;
  const kj::HttpHeaderTable header_table_;
};

}  // namespace triggers
