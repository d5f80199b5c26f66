/// One event of the audit log (docs/operate/audit.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/acl.hpp>
#include <troupe/base/error_code.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

enum class audit_event : std::uint8_t { login, acl_change, admin, read, write, recipe_call };
enum class audit_protocol : std::uint8_t { zookeeper, native, http };

/// `caller` and `new_acl` may contain digest hashes, which the audit log removes. No other field
/// may hold a secret or znode data.
struct audit_record {
  audit_event event = audit_event::login;
  audit_protocol protocol = audit_protocol::zookeeper;
  identities caller = {};  ///< Its `ip` identity is the client's address.
  session_id session = {};
  std::string operation = {};
  std::string path = {};
  error_code error = error_code::ok;  ///< `operation_timeout` means that the outcome is unknown.
  troupe::zxid zxid = {};
  acl new_acl = {};
  wall_time time = {};
  std::string reason = {};    ///< For a denial: `denial_of` the result, or a recipe's message.
  bool is_mandatory = false;  ///< The log records it also without the option `writes`.
};

/// Returns whether the error reports a missing permission or invalid credentials.
constexpr bool is_denial(error_code error) noexcept {
  return error == error_code::no_auth || error == error_code::auth_failed ||
         error == error_code::session_closed_require_auth;
}

}  // namespace troupe
