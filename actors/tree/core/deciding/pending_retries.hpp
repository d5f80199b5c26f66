/// The retry store as the leader sees it: with the records of the transactions in flight.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include <troupe/base/txn.hpp>

#include "actors/tree/core/options.hpp"
#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

class pending_retries final : public retry_access {
public:
  pending_retries(const state& committed, const tree_options& options)
      : committed_(committed), options_(options) {}

  std::optional<retry_record> find(const retry_key& key) override;
  void add(retry_record record) override;
  [[nodiscard]] bool has_older_members() const override { return support() != member_support::all; }

  /// Takes what the broadcast knows of the connected members.
  void observe(member_support seen) noexcept { seen_ = seen; }
  /// Returns the report for the transactions that were proposed since the last call.
  [[nodiscard]] older_releases take_report();

  /// Returns what `add` has received since the last call, or null.
  [[nodiscard]] std::shared_ptr<const retry_record> take_draft() { return std::move(draft_); }
  /// Notes the transaction's record, and lets it replicate a change of the members' support.
  /// `founds` is true for the first transaction of a history.
  void proposed(txn& decided, bool founds);
  void applied(zxid at);
  void clear();

private:
  [[nodiscard]] member_support recorded() const noexcept;
  [[nodiscard]] member_support support() const noexcept {
    return seen_ != member_support::unknown ? seen_ : recorded();
  }

  const state& committed_;
  const tree_options& options_;
  std::shared_ptr<const retry_record> draft_;
  std::deque<std::pair<zxid, std::shared_ptr<const retry_record>>> in_flight_;
  absl::flat_hash_map<std::pair<std::uint64_t, std::uint64_t>, const retry_record*> index_;
  member_support seen_ = member_support::unknown;
  member_support proposed_ = member_support::unknown;  ///< The newest report in this epoch.
  bool has_new_record_ = false;  ///< Since `take_report`, a record has no copy in the old form.
  /// The store's age at which all records without such a copy have expired. Set only while the
  /// leader writes copies.
  std::optional<milliseconds> downgrade_at_;
};

}  // namespace troupe::tree
