/// The copy of ZooKeeper's data, as the observer sees it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/txn.hpp>

namespace troupe::zk_learner {

/// The outcome of the comparison with ZooKeeper's digest.
enum class comparison : std::uint8_t { no_digest, equal, different };

/// A transaction of ZooKeeper that the replica has applied.
struct applied_txn {
  txn converted;  ///< Without an origin. It has changes only if the replica is settled.
  std::int32_t xid = 0;
  /// Empty unless ZooKeeper has refused the request. A multi has one entry for each operation.
  std::vector<error_code> errors;
  comparison digest = comparison::no_digest;
  std::string members = {};  ///< Of a reconfiguration: the new text of `/zookeeper/config`.
};

/// A snapshot is fuzzy, so a replica first accepts changes that it already has. Once it is settled,
/// each transaction must fit. After a failure, only `clear` makes it usable again.
class replica {
public:
  virtual ~replica() = default;

  /// A snapshot follows.
  virtual void clear() = 0;
  virtual result<applied_txn> apply(zxid at, std::string_view transaction) = 0;
  virtual std::optional<failure> settle() = 0;
  /// The timeouts in milliseconds.
  [[nodiscard]] virtual const std::map<session_id, std::int32_t>& sessions() const = 0;
  /// The digest that Troupe's tree must have in the same state.
  [[nodiscard]] virtual std::uint64_t troupe_digest() const = 0;
};

/// Names the first znode that a transaction has changed.
inline std::string place_of(const txn& decided) {
  if (decided.changes.empty()) return {};
  return std::visit(
      [](const auto& change) -> std::string {
        if constexpr (requires { change.path; }) return formatted(" (path {})", change.path);
        return {};
      },
      decided.changes.front());
}

}  // namespace troupe::zk_learner
