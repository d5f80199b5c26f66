#include "actors/learner/copy_store.hpp"

#include <troupe/sdk/log.hpp>

namespace troupe::zk_learner {
namespace {

/// The copy has no leader of Troupe's to name its level, so it gets the lowest one.
role::storage::append append_of(std::vector<encoded_txn> txns) {
  const auto last = txns.empty() ? zxid{} : txns.back().zxid;
  return {std::move(txns), last, false, false, min_level};
}

}  // namespace

void copy_store::recovered(const role::storage::recovery::end& end) {
  epoch_ = end.epochs.accepted;
  durable_ = end.last;
  storage_.send(append_of({}));
}

void copy_store::begin_snapshot(zxid at, std::uint64_t digest, monotonic_time now) {
  // As after an import, the hash of the history begins with the tree's digest.
  begin_ = role::storage::install_begin{at, digest, digest, false, true};
  chunks_.clear();
  unsent_.clear();
  unsent_bytes_ = 0;
  is_installing_ = true;
  has_gap_ = false;
  pause_ = now > next_snapshot_at_ + 64 * min_pause_ ? min_pause_
                                                     : std::min(2 * pause_, 64 * min_pause_);
  next_snapshot_at_ = now + pause_;
}

void copy_store::add_chunk(blob chunk) {
  if (is_installing_) chunks_.push_back(std::move(chunk));
}

void copy_store::append(encoded_txn txn) {
  if (has_gap_) return;
  unsent_bytes_ += txn.body.size();
  unsent_.push_back(std::move(txn));
  if (unsent_bytes_ + unpersisted_bytes_ > max_bytes_)
    stop_logging("more than max_buffer_bytes wait for the disk");
}

void copy_store::stop_logging(const char* reason) {
  unsent_.clear();
  unsent_bytes_ = 0;
  if (std::exchange(has_gap_, true)) return;
  sdk::log::warning("zookeeper_copy_not_stored",
                    {{"reason", reason},
                     {"effect", "clients are served, but backups wait for a new local snapshot"},
                     {"do", "check the disk; the server retries by itself"}});
}

bool copy_store::has_epoch(zxid of) {
  if (std::exchange(has_claimed_, true) && of.epoch() <= epoch_) return true;
  epoch_ = std::max(epoch_, of.epoch());
  awaits_answer_ = true;
  storage_.send(role::storage::write_epochs{{epoch_, epoch_, true, true}});
  return false;
}

void copy_store::flush() {
  if (awaits_answer_) return;
  if (begin_) {
    if (!has_epoch(begin_->zxid)) return;
    storage_.send(*std::exchange(begin_, std::nullopt));
    awaits_answer_ = true;
  } else if (is_installing_ && !chunks_.empty()) {
    is_installing_ = !chunks_.front().is_null();
    if (is_installing_)
      storage_.send(role::storage::install_chunk{std::move(chunks_.front())});
    else
      storage_.send(role::storage::install_end{});
    chunks_.pop_front();
    awaits_answer_ = true;
  } else if (!is_installing_ && !unsent_.empty() && has_epoch(unsent_.back().zxid)) {
    unpersisted_.emplace_back(unsent_.back().zxid, unsent_bytes_);
    unpersisted_bytes_ += std::exchange(unsent_bytes_, 0);
    storage_.send(append_of(
        {std::make_move_iterator(unsent_.begin()), std::make_move_iterator(unsent_.end())}));
    unsent_.clear();
  }
}

void copy_store::persisted(zxid through) {
  durable_ = through;
  for (; !unpersisted_.empty() && unpersisted_.front().first <= through; unpersisted_.pop_front())
    unpersisted_bytes_ -= unpersisted_.front().second;
}

void copy_store::install_progress(bool failed) {
  awaits_answer_ = false;
  if (!failed || begin_) return;  // With `begin_`, the failure was that of an older snapshot.
  is_installing_ = false;
  chunks_.clear();
  stop_logging("the snapshot cannot be written");
}

void copy_store::installed(zxid at) {
  awaits_answer_ = false;
  durable_ = at;
  unpersisted_.clear();
  unpersisted_bytes_ = 0;
}

void copy_store::space_changed(bool available) {
  has_space_ = available;
  if (available) return;
  unpersisted_.clear();  // Storage has discarded them.
  unpersisted_bytes_ = 0;
  stop_logging("the disk is full");
}

bool copy_store::wants_snapshot(monotonic_time now) const {
  return has_gap_ && has_space_ && !is_installing_ && !awaits_answer_ && unpersisted_.empty() &&
         now >= next_snapshot_at_;
}

}  // namespace troupe::zk_learner
