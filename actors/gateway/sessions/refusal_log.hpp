/// Logs the refusals whose reason ZooKeeper's protocol cannot tell the client.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>

#include <troupe/base/ids.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/time.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/log_budget.hpp>

namespace troupe::gateways {

/// Such a client can retry for ever, so each event has a budget of lines.
class refusal_log {
public:
  void client_ahead(const std::string& client, zxid seen, zxid applied, monotonic_time now) {
    const auto left_out = ahead_lines_.take(now);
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

  /// Logs a read that the tree has refused for its size.
  void check_read(const read_result& result, const std::string& client, monotonic_time now) {
    const auto is_refused = [](const read_result& read) {
      return read.error == error_code::system_error;
    };
    if (!is_refused(result) && std::ranges::none_of(result.items, is_refused)) return;
    const auto left_out = read_lines_.take(now);
    if (!left_out) return;
    sdk::log::warning("read_too_large",
                      {{"client", client},
                       {"reason", "a multi-read or a list of children exceeds its size limit"},
                       {"do", "make the client read less at once. For ClickHouse's multi-reads, "
                              "lower its max_block_size, or raise max_held_bytes of this port"},
                       {"left_out", *left_out}});
  }

private:
  static constexpr sdk::log_budget budget{3, std::chrono::seconds{10}};
  sdk::log_budget ahead_lines_ = budget, read_lines_ = budget;
};

}  // namespace troupe::gateways
