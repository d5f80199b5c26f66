/// What can go wrong with an operation, in the numbers that ZooKeeper's clients know.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe {

/// Outcome of an operation. The values are those of ZooKeeper's protocol, whose
/// clients do not survive unknown ones. Below -1000 are ours: only what no ZooKeeper client can ask
/// for ends with one of them.
enum class error_code : std::int32_t {
  ok = 0,
  system_error = -1,
  runtime_inconsistency = -2,  ///< an operation of a multi after the one that failed
  marshalling_error = -5,      ///< the request could not be decoded
  unimplemented = -6,
  operation_timeout = -7,
  bad_arguments = -8,
  new_config_no_quorum = -13,
  reconfig_in_progress = -14,
  no_node = -101,
  no_auth = -102,
  bad_version = -103,
  no_children_for_ephemerals = -108,
  node_exists = -110,
  not_empty = -111,
  session_expired = -112,
  invalid_acl = -114,
  auth_failed = -115,
  session_moved = -118,
  not_read_only = -119,  ///< writes are refused now: read-only, or no space to log them
  ephemeral_on_local_session = -120,
  no_watcher = -121,
  reconfig_disabled = -123,
  session_closed_require_auth = -124,
  quota_exceeded = -125,
  throttled = -127,

  not_leader = -1001,         ///< decisions are made at the leader, and this server is not it
  fenced = -1002,             ///< a guard's token is not that of the holder any more
  limit_exceeded = -1003,     ///< more than the request, or this server, allows at once
  decision_failed = -1004,    ///< a decision threw; the server's log says what
  key_reused = -1005,         ///< The idempotency key or request id belongs to another request.
  quarantined = -1006,        ///< The recipe's handler has crashed, hung or stalled. Do not retry.
  key_taken = -1007,          ///< The key names other work, whose znode is the error's path.
  incomplete_result = -1008,  ///< The stored result was cut or masked, so it cannot be read.
};

/// The code's name in ZooKeeper's spelling, for example "NONODE"; ours likewise; "UNKNOWN" for
/// other numbers.
std::string_view to_string(error_code code) noexcept;

/// Whether a server can refuse a recipe call with `code` before it looks for the call's retry
/// record. Such a refusal does not show that an earlier attempt had no effect.
constexpr bool may_precede_retry_lookup(error_code code) noexcept {
  return code == error_code::throttled || code == error_code::not_read_only ||
         code == error_code::quarantined || code == error_code::no_auth ||
         code == error_code::auth_failed || code == error_code::unimplemented ||
         code == error_code::system_error;
}

/// Whether `code` judges the request itself, and not its caller, its session or the server's
/// condition. Such a refusal of a repeated attempt is stored, and holds for all its attempts.
constexpr bool is_final_refusal(error_code code) noexcept {
  return code != error_code::ok && !may_precede_retry_lookup(code) &&
         code != error_code::operation_timeout && code != error_code::not_leader &&
         code != error_code::session_expired && code != error_code::session_moved &&
         code != error_code::key_reused && code != error_code::decision_failed &&
         code != error_code::marshalling_error;
}

}  // namespace troupe
