/// The options and counters of one mount, which all its handlers share.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/base/tls.hpp>
#include <troupe/sdk/metrics.hpp>

#include "core/chat_format.hpp"
#include "endpoint.hpp"
#include "resume_signal.hpp"
#include "webhook_signer.hpp"

namespace triggers {

namespace sdk = troupe::sdk;

struct receiver {
  http_url url;
  header_list headers = {};
  body_format format = body_format::json;
  bool is_shared = false;
  bool is_direct = false;  ///< Its requests do not pass the proxy.
};

struct settings {
  std::string queues, topics, tasks;  ///< The mounts of the recipes that actions use.
  std::vector<std::string> webhook_hosts;
  std::map<std::string, receiver> receivers;
  std::optional<http_proxy> proxy;
  std::string findings_to;
  troupe::tls::shared_context webhook_cas;  ///< Null without `webhook_hosts` and `receivers`.
  webhook_signer signer;
  troupe::milliseconds webhook_timeout{}, retry_delay{};
  std::uint64_t max_pending = 0;
  sdk::counter fired, done, failed, dead, dropped, gaps, loops;
  std::shared_ptr<resume_signal> resumed = std::make_shared<resume_signal>();

  [[nodiscard]] body_format format_of(const std::string& name) const {
    const auto found = receivers.find(name);
    return found == receivers.end() ? body_format::json : found->second.format;
  }
  [[nodiscard]] bool shares_receiver(const std::string& name) const {
    const auto found = receivers.find(name);
    return found != receivers.end() && found->second.is_shared;
  }
};

using shared_settings = std::shared_ptr<const settings>;

}  // namespace triggers
