/// The retry store as the leader sees it: with the records of the transactions in flight.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include <troupe/base/txn.hpp>

#include "actors/tree/core/deciding/pending_level.hpp"
#include "actors/tree/core/options.hpp"
#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

class pending_retries final : public retry_access {
public:
  pending_retries(const state& committed, const tree_options& options, const pending_level& level)
      : committed_(committed), options_(options), level_(level) {}

  std::optional<retry_record> find(const retry_key& key) override;
  void add(retry_record record) override;
  [[nodiscard]] bool has_older_members() const override { return !level_.has(feature_level::v0_3); }

  /// Returns level 3 if a record that was proposed since the last call needs it, level 2 if no
  /// record needs more any longer, and otherwise `none`.
  [[nodiscard]] feature_level take_required_level();

  /// Returns what `add` has received since the last call, or null.
  [[nodiscard]] std::shared_ptr<const retry_record> take_draft() { return std::move(draft_); }
  /// Notes the transaction's record.
  void proposed(const txn& decided);
  void applied(zxid at);
  void clear();

private:
  const state& committed_;
  const tree_options& options_;
  const pending_level& level_;
  std::shared_ptr<const retry_record> draft_;
  std::deque<std::pair<zxid, std::shared_ptr<const retry_record>>> in_flight_;
  absl::flat_hash_map<std::pair<std::uint64_t, std::uint64_t>, const retry_record*> index_;
  bool has_new_record_ = false;  ///< Since the last report, a record has no copy in the old form.
  /// The store's age at which all records without such a copy have expired. Set only while the
  /// leader writes copies.
  std::optional<milliseconds> downgrade_at_;
};

}  // namespace troupe::tree
