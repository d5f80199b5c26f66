/// The write with which a leader logs a transaction although no client writes.
#pragma once

#include <memory>
#include <vector>

#include <troupe/base/request.hpp>

namespace troupe::broadcast {

/// Returns a write that changes nothing and has no client.
inline write_request empty_write() {
  write_request request;
  request.who = std::make_shared<std::vector<identity>>(1, identity{"super", ""});
  request.op = multi_op{{check_op{"/"}}};
  return request;
}

}  // namespace troupe::broadcast
