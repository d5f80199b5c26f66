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
/// Returns the scheme, host and port. The rest of a webhook's URL is often a secret.
[[nodiscard]] std::string webhook_origin(const std::string& url);

struct action_outcome {
  std::string error;                      ///< Empty after a success.
  troupe::milliseconds retry_after = {};  ///< The shortest pause that the receiver has asked for.
};

class webhook_client {
public:
  webhook_client(sdk::leader_context& context, const settings& options)
      : context_(context), options_(options) {}

  /// Posts an event on a new connection, and follows no redirect. Only a status from 200 to 299
  /// is a success.
  kj::Promise<action_outcome> post(const std::string& url, const std::string& id,
                                   const std::string& event);

private:
  kj::Promise<action_outcome> send(const std::string& url, const std::string& id,
                                   const std::string& event);

  sdk::leader_context& context_;
  const settings& options_;
  const kj::HttpHeaderTable header_table_;
};

}  // namespace triggers
