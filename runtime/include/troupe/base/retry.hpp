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
};

/// Whether the members of an ensemble have the retry store, which releases before 0.3.0 lack.
/// `feature_level` replaces it; it stays for components that were written for release 0.3.0.
enum class member_support : std::uint8_t { unknown, all, not_all };

/// The leader's report on retry records that releases before 0.3.0 cannot read. It stays for
/// components that were written for release 0.3.0.
enum class older_releases : std::uint8_t {
  unchanged,
  excluded,  ///< A new transaction has such a record.
  admitted,  ///< All such records have expired, and the leader writes no more.
};

/// The retry store as a decision sees it, with the records of the transactions in flight.
class retry_access {
public:
  /// @throws decision_refused with `operation_timeout` if the request's record was evicted.
  [[nodiscard]] virtual std::optional<retry_record> find(const retry_key& key) = 0;
  /// Stores the record if the decision commits. The server extends its lifetime by `retry_window`.
  virtual void add(retry_record record) = 0;
  /// Whether the feature level is below 3, so that a member without this store may lead.
  [[nodiscard]] virtual bool has_older_members() const = 0;

protected:
  ~retry_access() = default;
};

}  // namespace troupe
