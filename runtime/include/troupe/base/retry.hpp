/// Retry records: what lets any leader answer a repeated request with its first result.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/base/acl.hpp>
#include <troupe/base/blob.hpp>
#include <troupe/base/feature_level.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

/// The origin of a request id, which decides how long its record is kept.
enum class retry_scope : std::uint8_t {
  session,  ///< The client chose it, and it is unique within the client's session.
  caller,   ///< It comes from the key and the credentials of a client without a session.
  member,   ///< The client sent no key. Only the member that forwards the call repeats it.
};

struct retry_key {
  retry_scope scope = retry_scope::session;
  std::uint64_t account = 0;  ///< The session or caller that is charged for the record.
  std::uint64_t id = 0;
};

/// Outside a session, the account comes from the caller's credentials, or else from its address.
[[nodiscard]] retry_key make_retry_key(retry_scope scope, session_id session,
                                       const identities& caller, std::uint64_t id);

struct retry_record {
  retry_key key;
  std::uint64_t fingerprint = 0;  ///< A hash of the request, to detect a reused key.
  milliseconds lifetime{0};
  blob reply = {};  ///< Null for a write to the tree, whose results each member computes.
  /// False for a repeated attempt that was refused or changed nothing. No other attempt of the
  /// request may then change anything. It needs feature level 9.
  bool has_effect = true;
  /// Only in a result of `find` without an effect: the store has kept nothing but the key.
  bool is_evicted = false;
};

/// The retry store as a decision sees it, with the records of the transactions in flight.
class retry_access {
public:
  /// @throws decision_refused with `operation_timeout` if a record with an effect was evicted.
  [[nodiscard]] virtual std::optional<retry_record> find(const retry_key& key) = 0;
  /// Stores the record if the decision commits. The server extends its lifetime by `retry_window`.
  virtual void add(retry_record record) = 0;

protected:
  ~retry_access() = default;
};

}  // namespace troupe
