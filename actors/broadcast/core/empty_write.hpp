/// The write with which a leader logs a transaction although no client writes.
#pragma once

#include <chrono>
#include <memory>
#include <vector>

#include <troupe/base/request.hpp>
#include <troupe/base/time.hpp>

namespace troupe::broadcast {

/// While a downgrade waits for retry records to expire, the leader makes an empty write this often.
/// The tree measures lifetimes, and reports their end, only when it prepares a write.
inline constexpr nanoseconds downgrade_poll_interval = std::chrono::seconds{1};

/// Returns a write that changes nothing and has no client.
inline write_request empty_write() {
  write_request request;
  request.who = std::make_shared<std::vector<identity>>(1, identity{"super", ""});
  request.op = multi_op{{check_op{"/"}}};
  return request;
}

}  // namespace troupe::broadcast
