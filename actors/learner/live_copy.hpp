/// The observer's replica, made of the importer's readers.
#pragma once

#include <memory>

#include "actors/learner/core/replica.hpp"
#include "actors/learner/readers/data_tree.hpp"

namespace troupe::zk_learner {

/// A second copy beside Troupe's tree. It takes the fuzzy snapshot, and checks each transaction
/// before a client can see it.
class live_copy final : public replica {
public:
  live_copy() { clear(); }

  void clear() override;
  result<applied_txn> apply(zxid at, std::string_view transaction) override;
  std::optional<failure> settle() override;
  [[nodiscard]] const std::map<session_id, std::int32_t>& sessions() const override {
    return tree_->sessions();
  }
  [[nodiscard]] std::uint64_t troupe_digest() const override { return tree_->troupe_digest(); }

  /// Valid until `clear`.
  [[nodiscard]] zk_data::data_tree& data() const noexcept { return *tree_; }

private:
  std::unique_ptr<zk_data::data_tree> tree_;
};

}  // namespace troupe::zk_learner
