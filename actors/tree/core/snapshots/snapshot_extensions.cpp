#include "actors/tree/core/snapshots/snapshot_extensions.hpp"

#include <memory>
#include <utility>

#include <troupe/base/znode_path.hpp>

namespace troupe::tree {

extension_source::extension_source(const state& of, const change_feed* feed)
    : retries_(of.retries()), at_(of.applied()), level_(of.level()), cursor_(retry_store::cursor{}),
      feed_(feed != nullptr ? feed->save() : change_feed::contents{}) {
  if (level_.required() >= feature_level::v0_4)
    clock_ = snapshot::clock_state{of.time(), of.steps().all(), of.stepped_at()};
}

bool extension_source::advance(const consumer& take) {
  return advance_level(take) || advance_clock(take) || advance_retries(take) || advance_feed(take);
}

bool extension_source::advance_clock(const consumer& take) {
  auto clock = std::exchange(clock_, std::nullopt);
  if (!clock) return false;
  take(*std::move(clock));
  return true;
}

/// The loader derives the required level as the applier does: from having seen it.
bool extension_source::advance_level(const consumer& take) {
  const auto level = std::exchange(level_, level_record{});
  if (level.current() == feature_level::none) return false;
  if (level.required() > level.current()) take(level.required());
  take(level.current());
  return true;
}

bool extension_source::advance_retries(const consumer& take) {
  auto entry = cursor_ ? retries_.next(*cursor_, at_) : std::nullopt;
  if (entry)
    std::visit([&](auto& stored) { take(std::move(stored)); }, *entry);
  else
    cursor_.reset();
  return entry.has_value();
}

bool extension_source::advance_feed(const consumer& take) {
  if (!feed_.history.entries().empty()) {
    take(snapshot::change_history{std::exchange(feed_.history, {}).entries()});
    return true;
  }
  // The feed may still append to a window's last block.
  if (kept_txn next; walk_ && walk_->next(next) && next.zxid <= at_) {
    for (auto& change : next.changes) {
      std::uint32_t number = 0;
      if (change.readers) {
        const auto [known, is_new] = list_numbers_.try_emplace(
            change.readers.get(), static_cast<std::uint32_t>(list_numbers_.size() + 1));
        number = known->second;
        if (!is_new) change.readers.reset();
      }
      take(snapshot::followed_change{next.zxid, next.time, number, std::move(change)});
    }
    return true;
  }
  walk_.reset();
  if (next_window_ == feed_.followed.size()) return false;
  const auto& [path, window] = feed_.followed[next_window_++];
  take(snapshot::followed_subtree{path, window.floor()});
  walk_.emplace(window, window.floor());
  return true;
}

std::string feed_loader::add(const snapshot::change_history& record) {
  change_summary history;
  for (const auto& entry : record.entries) {
    if (!entry.path.starts_with('/') || entry.last > at_ ||
        (!entry.children.empty() && entry.children.size() != change_summary::child_slots))
      return "the snapshot has an invalid summary of changes";
    history.add(entry);
  }
  if (feed_ != nullptr) feed_->restore_history(std::move(history));
  return {};
}

std::string feed_loader::add(const snapshot::followed_subtree& record) {
  finish();
  path_ = record.path;
  window_.emplace(feed_ != nullptr ? feed_->window_bytes() : 0);
  window_->begin_after(record.floor);
  return {};
}

std::string feed_loader::add(const snapshot::followed_change& record) {
  auto change = record.change;
  if (change.readers) lists_.push_back(change.readers);
  if (!window_ || record.list > lists_.size() || record.at > at_ || record.at <= window_->floor() ||
      record.at < open_txn_ || !change.path.starts_with('/') ||
      change.what > kept_change::kind::acl_changed)
    return "the snapshot has an invalid change record for a watched subtree";
  change.readers = record.list == 0 ? nullptr : lists_[record.list - 1];
  if (change.data && change.data->size() >= kept_change::long_bytes)
    change.long_data = blob{*change.data};
  if (open_txn_ && open_txn_ != record.at) window_->end_txn();
  open_txn_ = record.at;
  window_->begin_txn(record.at, record.time);
  window_->add(change);
  return {};
}

void feed_loader::finish() {
  if (std::exchange(open_txn_, std::nullopt)) window_->end_txn();
  if (window_ && feed_ != nullptr) feed_->restore_followed(path_, *std::move(window_));
  window_.reset();
}

}  // namespace troupe::tree
