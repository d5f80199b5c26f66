#include "actors/learner/live_copy.hpp"

#include <utility>

#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

#include "actors/learner/readers/buffered_input.hpp"
#include "actors/learner/readers/transaction.hpp"

namespace troupe::zk_learner {

void live_copy::clear() {
  tree_.reset();  // Two trees at once would double the memory.
  tree_ = std::make_unique<zk_data::data_tree>(zk_data::data_tree::use::live);
}

result<applied_txn> live_copy::apply(zxid at, std::string_view transaction) {
  zk_data::applied_transaction done;
  try {
    if (zk_data::zxid_of(transaction) != at) return failure{"its header has another zxid"};
    done = zk_data::apply_transaction(transaction, *tree_);
  } catch (const zk_data::read_error& problem) {
    return failure{problem.what()};
  }
  if (tree_->is_settled() && !tree_->first_misfit().empty())
    return failure{formatted("its change of {} does not fit the copy", tree_->first_misfit())};
  tree_->drop_unused_acls();
  applied_txn applied;
  auto& converted = applied.converted;
  converted.zxid = at;
  converted.time = done.time;
  converted.session = done.session;
  converted.kind = done.kind;
  converted.changes = tree_->take_changes();
  // The leader closes an expired session with the number 0.
  if (done.xid == 0 && !converted.changes.empty()) {
    if (auto* const closed = std::get_if<change::close_session>(&converted.changes.back()))
      closed->cause = close_cause::expired;
  }
  applied.xid = done.xid;
  applied.errors = std::move(done.errors);
  if (done.digest)
    applied.digest = tree_->has_digest(*done.digest) ? comparison::equal : comparison::different;
  if (const auto* const config = done.is_reconfig ? tree_->nodes().find(config_path) : nullptr)
    applied.members = tree_->nodes().data(*config);
  return applied;
}

std::optional<failure> live_copy::settle() {
  try {
    tree_->settle();
    return std::nullopt;
  } catch (const zk_data::read_error& problem) {
    return failure{problem.what()};
  }
}

}  // namespace troupe::zk_learner
