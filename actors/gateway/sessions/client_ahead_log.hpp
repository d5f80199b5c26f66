/// Logs the clients that a gateway refuses because they have seen a newer zxid than its tree.
#pragma once

#include <chrono>
#include <string>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/log_budget.hpp>

namespace troupe::gateways {

/// Such a client retries for ever if the server's data was erased, so the lines have a budget.
class client_ahead_log {
public:
  void refused(const std::string& client, zxid seen, zxid applied, monotonic_time now) {
    const auto left_out = lines_.take(now);
    if (!left_out) return;
    sdk::log::warning("client_ahead",
                      {{"client", client},
                       {"client_zxid", to_string(seen)},
                       {"server_zxid", to_string(applied)},
                       {"reason", "the client has seen a newer zxid than this server has"},
                       {"do", "if the server's data was erased or restored, restart the client. "
                              "Otherwise this member lags, and the client tries another"},
                       {"left_out", *left_out}});
  }

private:
  sdk::log_budget lines_{3, std::chrono::seconds{10}};
};

}  // namespace troupe::gateways
