/// Reads the metrics of simulated servers without an HTTP gateway.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include <troupe/sdk/component_type.hpp>

namespace scheduler_tests {

/// Must outlive the servers that run its component.
class metrics_scraper {
public:
  /// The component `test.scraper`, which each server needs.
  [[nodiscard]] troupe::sdk::component_type type();
  /// Asks a running server for the text of `/metrics`.
  void request(std::uint32_t server);
  /// Empty until the last request has its answer.
  [[nodiscard]] const std::optional<std::string>& page() const { return page_; }

private:
  class actor;

  std::map<std::uint32_t, std::function<void()>> senders_;  ///< Of the request, by server.
  std::optional<std::string> page_;
};

}  // namespace scheduler_tests
