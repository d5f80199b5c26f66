/// What a correct storage holds, and the comparisons of a storage's answers with that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <troupe/roles/storage.hpp>

namespace troupe::testing {

[[nodiscard]] std::string hex_text(std::uint64_t number);
/// These and the model's checks throw `storage_violation`.
void expect(bool holds, const std::string& problem);
void expect_point(const std::string& subject, role::storage::history_point found,
                  role::storage::history_point wanted);

struct model_snapshot {
  role::storage::recovery::snapshot_begin header;
  std::string bytes;
};

/// A position is an index of `log`.
struct storage_model {
  struct entry {
    role::storage::history_point point;
    blob body;
    feature_level required_level = feature_level::none;  ///< Of the `append` that carried it.
  };

  [[nodiscard]] std::size_t last() const { return log.size() - 1; }
  [[nodiscard]] zxid id(std::size_t position) const { return log.at(position).point.zxid; }
  [[nodiscard]] std::size_t position_of(zxid wanted) const;
  [[nodiscard]] zxid newest_snapshot() const;

  /// Notes that the log is durable up to `position`, and with it the level of that transaction.
  void acknowledge(std::size_t position);

  /// Checks that `txns` follow `position`, and returns the position of the last one.
  [[nodiscard]] std::size_t follow(std::size_t position, std::span<const encoded_txn> txns) const;
  void check(const model_snapshot& found) const;
  void check(const role::storage::described& found) const;
  void check(const role::storage::epochs& found) const;
  void check(const role::storage::recovery::end& found) const;

  std::vector<entry> log{entry{}};  ///< Begins with the empty history, or an installed snapshot.
  std::size_t committed = 0, acknowledged = 0;
  std::map<zxid, model_snapshot> snapshots;
  role::storage::epochs epochs;
  feature_level sent_level = feature_level::none, durable_level = feature_level::none;
};

}  // namespace troupe::testing
