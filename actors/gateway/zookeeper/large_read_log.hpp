/// Logs the reads that the tree refuses for their size.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>

#include <troupe/base/operation.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/log_budget.hpp>

namespace troupe::zk {

/// ZooKeeper's protocol has only SYSTEMERROR for them, without a text.
class large_read_log {
public:
  void check(const read_result& result, const std::string& client, monotonic_time now) {
    const auto is_refused = [](const read_result& read) {
      return read.error == error_code::system_error;
    };
    if (!is_refused(result) && std::ranges::none_of(result.items, is_refused)) return;
    const auto left_out = lines_.take(now);
    if (!left_out) return;
    sdk::log::warning("read_too_large",
                      {{"client", client},
                       {"reason", "a multi-read or a list of children exceeds its size limit"},
                       {"do", "make the client read less at once. For ClickHouse's multi-reads, "
                              "lower its max_block_size, or raise max_held_bytes of this port"},
                       {"left_out", *left_out}});
  }

private:
  sdk::log_budget lines_{3, std::chrono::seconds{10}};
};

}  // namespace troupe::zk
