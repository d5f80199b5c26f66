/// Recognises callers on the server's own machine.
#pragma once

#include <string_view>

#include <troupe/base/acl.hpp>

namespace troupe::rpc {

inline bool is_loopback_identity(const identity& subject) {
  const std::string_view address = subject.id;
  return subject.scheme == "ip" &&
         (address.starts_with("127.") || address == "::1" || address == "0:0:0:0:0:0:0:1");
}

}  // namespace troupe::rpc
