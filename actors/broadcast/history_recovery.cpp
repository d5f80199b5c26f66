#include "actors/broadcast/history_recovery.hpp"

#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/check.hpp>

#include "actors/broadcast/voters_note.hpp"

namespace troupe::broadcast {

namespace recovery = role::storage::recovery;

std::optional<role::tree::load> history_recovery::add(role::storage::recovered& part) {
  TROUPE_CHECK(!complete_, "storage sends no data after the end of the recovery");
  if (const auto* begin = std::get_if<recovery::snapshot_begin>(&part.piece)) {
    history_.emplace(begin->zxid, keep_bytes_);
    return role::tree::load{*begin};
  }
  if (auto* chunk = std::get_if<recovery::snapshot_chunk>(&part.piece))
    return role::tree::load{std::move(*chunk)};
  if (auto* committed = std::get_if<recovery::committed>(&part.piece)) {
    for (const auto& txn : committed->txns)
      history_->recovered(txn, true);
    return role::tree::load{std::move(*committed)};
  }
  if (auto* uncommitted = std::get_if<recovery::uncommitted>(&part.piece)) {
    // Only the next leader knows whether these are committed, so the tree does not get them yet.
    for (auto& txn : uncommitted->txns)
      history_->recovered(std::move(txn), false);
  } else {
    finish(std::get<recovery::end>(std::move(part.piece)));
  }
  return std::nullopt;
}

void history_recovery::finish(recovery::end end) {
  end_ = std::move(end);
  complete_ = true;
  std::vector<zxid> ends;
  for (const auto& point : end_.epoch_ends)
    ends.push_back(point.zxid);
  history_->know_older_ends(ends);
  // Only an imported snapshot has no lineage: other histories get one with their first transaction.
  if (lineage_ == 0 && history_->base() != zxid{}) history_->mark_imported();
}

void history_recovery::tree_loaded(const role::tree::loaded& answer) {
  lineage_ = answer.lineage;
  members_ = answer.members;
  required_level_ = answer.required_level;
}

zab::history history_recovery::take_history() {
  TROUPE_CHECK(complete_ && history_, "the core starts once, with a complete history");
  auto history = *std::move(history_);
  history_.reset();
  return history;
}

std::optional<std::string> history_recovery::check_members(const zab::roster& members,
                                                           const quorum_system& file_voters,
                                                           sdk::disk& disk) const {
  if (!members.is_dynamic()) return objection_to_voters(disk, file_voters, end_.epochs.shared);
  if (!to_core(end_.epochs).founds()) return std::nullopt;
  return "this history still names the members of its former ensemble. Run the server with a "
         "single server's deployment file until it logs `ready`, stop it with SIGTERM, and then "
         "start it as a member";
}

}  // namespace troupe::broadcast
