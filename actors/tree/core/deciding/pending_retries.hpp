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

  /// Returns what `add` has received since the last call, or null.
  [[nodiscard]] std::shared_ptr<const retry_record> take_draft() { return std::move(draft_); }
  /// Notes the transaction's record.
  void proposed(const txn& decided);
  void applied(zxid at);
  void clear();

private:
  const state& committed_;
  const tree_options& options_;
  std::shared_ptr<const retry_record> draft_;
  std::deque<std::pair<zxid, std::shared_ptr<const retry_record>>> in_flight_;
  absl::flat_hash_map<std::pair<std::uint64_t, std::uint64_t>, const retry_record*> index_;
};

}  // namespace troupe::tree
