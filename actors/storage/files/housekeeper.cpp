#include "actors/storage/files/housekeeper.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/check.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/removal.hpp"
#include "actors/storage/files/segment_reader.hpp"
#include "actors/storage/files/snapshot_reader.hpp"

namespace troupe::storage {
namespace {

constexpr std::size_t spares = 2;

/// A segment of this size takes one sync, so a start waits for no more than one.
constexpr std::uint64_t first_step_zeros = 1024 * 1024;
constexpr std::uint64_t zeros_per_step = 256 * 1024;

/// Syncs are quicker in a part that was written before. Under a load that outruns the zeros, a wait
/// for the segment would cost far more than that gains. A commit's sync flushes the device's whole
/// cache, so it waits for all the zeros that have not been synced yet.
sdk::io_status fill_with_zeros(sdk::file& file, std::uint64_t begin, std::uint64_t end,
                               const housekeeper::urgency& current_haste) {
  using enum housekeeper::haste;
  for (auto step = first_step_zeros;; step = zeros_per_step) {
    const auto bytes = std::min(step, end - begin);
    if (auto bad = file.write_zeros(begin, bytes)) return bad;
    begin += bytes;
    if (begin == end) break;
    const auto wanted = current_haste ? current_haste() : quick;
    if (wanted == urgent) break;
    if (wanted == quick) continue;
    if (auto bad = file.sync()) return bad;
  }
  if (begin < end) {
    if (auto bad = file.allocate(begin, end - begin)) return bad;
  }
  return file.sync();
}

}  // namespace

housekeeper::housekeeper(sdk::disk& disk, std::uint64_t instance, std::size_t snapshots_kept,
                         shared_keys keys, retention_settings retention)
    : disk_(disk), instance_(instance), snapshots_kept_(snapshots_kept), keys_(std::move(keys)),
      retention_(retention), index_(disk, instance, keys_) {
  TROUPE_CHECK(snapshots_kept > 0, "retention keeps a snapshot for the recovery");
}

sdk::io_result<prepared_segment> housekeeper::prepare(const preparation& wanted,
                                                      const urgency& current_haste) {
  auto made = try_prepare(wanted, current_haste);
  if (made || !made.error().no_space()) return made;
  // The free space does not show a quota, so retention may not have seen this coming.
  const auto has_yielded = yield_history();
  if (!has_yielded) return has_yielded.error();
  return *has_yielded ? try_prepare(wanted, current_haste) : made;
}

void housekeeper::resize(log_sizes sizes, bool is_reduced) {
  retention_.log_reserve = sizes.reserve();
  max_spare_size_ = is_reduced ? 2 * sizes.segment_bytes : UINT64_MAX;
}

sdk::io_result<prepared_segment> housekeeper::try_prepare(const preparation& wanted,
                                                          const urgency& current_haste) {
  if (wanted.grow) return grow(wanted);
  for (auto spare = spare_.begin(); spare != spare_.end(); ++spare) {
    const auto reader = segment_reader::open(disk_, instance_, *spare);
    if (!reader) return reader.error();
    if (reader->size() < wanted.bytes) continue;
    const auto old = *spare;
    spare_.erase(spare);
    extra_spare_bytes_ -= std::min(extra_spare_bytes_, reader->size());
    return recycle(old, wanted.number);
  }
  auto made = create(wanted, current_haste);
  if (!made && made.error().no_space()) {
    if (auto bad = make_room()) return *bad;
  }
  return made;
}

sdk::io_status housekeeper::make_room() {
  if (auto bad = disk_.remove(unfinished_segment)) return bad;
  for (; !spare_.empty(); spare_.pop_back()) {
    if (auto bad = disk_.remove(segment_path(spare_.back()))) return bad;
  }
  extra_spare_bytes_ = 0;
  return disk_.sync_directory(log_directory);
}

sdk::io_result<prepared_segment> housekeeper::recycle(std::uint64_t old, std::uint64_t number) {
  TROUPE_CHECK(old < oldest_retained_ && oldest_needed_ < number,
               "recycling neither takes nor overwrites a segment that recovery needs");
  if (auto bad = disk_.rename(segment_path(old), segment_path(number))) return *bad;
  return settle(number);
}

sdk::io_result<prepared_segment> housekeeper::settle(std::uint64_t number) {
  // Before anything is written: under its old name the new content would not be found again.
  if (auto bad = disk_.sync_directory(log_directory)) return *bad;
  auto file = disk_.open(segment_path(number), sdk::disk::mode::write_existing);
  if (!file) return file.error();
  const auto size = (*file)->size();
  if (!size) return size.error();
  return prepared_segment{number, *size, std::move(*file)};
}

sdk::io_result<prepared_segment> housekeeper::create(const preparation& wanted,
                                                     const urgency& current_haste) {
  auto file = disk_.open(unfinished_segment, sdk::disk::mode::create);
  if (!file) return file.error();
  if (auto bad = fill_with_zeros(**file, 0, wanted.bytes, current_haste)) return *bad;
  if (auto bad = disk_.rename(unfinished_segment, segment_path(wanted.number))) return *bad;
  return settle(wanted.number);
}

sdk::io_result<prepared_segment> housekeeper::grow(const preparation& wanted) {
  auto grown = *wanted.grow;
  TROUPE_CHECK(grown.number == wanted.number && grown.capacity <= wanted.bytes,
               "only the next segment is enlarged");
  // The file can hold parts of a failed write beyond `capacity`, which only zeros erase.
  if (auto bad = fill_with_zeros(*grown.file, grown.capacity, wanted.bytes, {})) return *bad;
  grown.capacity = wanted.bytes;
  return grown;
}

sdk::io_result<history_survey> housekeeper::survey(std::uint64_t durable_segment,
                                                   const history_clock& now) {
  durable_segment_ = durable_segment;
  now_ = now;
  auto found = index_.survey(oldest_retained_, durable_segment, now);
  if (found) oldest_ = found->bases.empty() ? std::nullopt : std::optional{found->bases.front()};
  return found;
}

sdk::io_status housekeeper::tidy(std::uint64_t durable_segment, const history_clock& now) {
  durable_segment_ = durable_segment;
  now_ = now;
  return tidy_with(retention_);
}

sdk::io_result<retention_review> housekeeper::review(std::uint64_t durable_segment,
                                                     const history_clock& now, bool may_remove) {
  const auto before = oldest_;
  const auto found = survey(durable_segment, now);
  if (!found) return found.error();
  if (may_remove && is_due(*found, retention_)) {
    if (auto bad = tidy_with(retention_)) return *bad;
    return retention_review{oldest_needed_, true};
  }
  retention_review done{0, oldest_ != before};
  const auto& snapshots = found->snapshots;
  // A learner may receive the newest valid snapshot, and then needs the log after it.
  if (snapshots.size() >= snapshots_kept_ && !sound_.empty()) {
    const auto floor = std::min(snapshots[snapshots.size() - snapshots_kept_], *sound_.rbegin());
    done.oldest_needed = found->segment_after(or_older_hold(floor));
  }
  return done;
}

sdk::io_result<bool> housekeeper::yield_history() {
  if (retention_.age == nanoseconds{0}) return false;
  const auto found = survey(durable_segment_, now_);
  if (!found) return found.error();
  if (!is_due(*found, {})) return false;
  if (auto bad = tidy_with({})) return *bad;
  return true;
}

bool housekeeper::is_valid(zxid snapshot) {
  if (sound_.contains(snapshot)) return true;
  const auto reader = snapshot_reader::open(disk_, instance_, snapshot, keys_);
  if (!reader || (*reader)->verify()) return false;
  sound_.insert(snapshot);
  return true;
}

zxid housekeeper::or_older_hold(zxid at) const {
  return held_.empty() ? at : std::min(at, *held_.begin());
}

retention_plan housekeeper::plan(const history_survey& found, zxid floor,
                                 const retention_settings& retention) {
  const auto last = std::ranges::find(found.bases, floor, &history_base::at);
  if (last == found.bases.end()) return {{floor}, 0};
  return plan_retention({found.bases.begin(), last + 1}, retention, now_.trusted_elapsed(),
                        disk_.free_bytes() + extra_spare_bytes_);
}

bool housekeeper::is_due(const history_survey& found, const retention_settings& retention) {
  if (found.snapshots.size() < snapshots_kept_ || found.log.empty()) return false;
  const auto floor = found.snapshots[found.snapshots.size() - snapshots_kept_];
  const auto planned = plan(found, floor, retention);
  const auto is_dropped = [&](zxid at) {
    return at < floor && !held_.contains(at) && !std::ranges::binary_search(planned.kept, at);
  };
  return std::ranges::any_of(found.snapshots, is_dropped) ||
         found.segment_after(or_older_hold(planned.kept.front())) > found.log.front().number ||
         extra_spare_bytes_ > planned.spare_bytes;
}

sdk::io_status housekeeper::tidy_with(const retention_settings& retention) {
  const auto found = survey(durable_segment_, now_);
  if (!found) return found.error();
  std::size_t valid = 0;
  for (auto floor = found->snapshots.rbegin(); floor != found->snapshots.rend(); ++floor) {
    if (!is_valid(*floor) || ++valid < snapshots_kept_) continue;
    const auto planned = plan(*found, *floor, retention);
    if (auto bad = tidy_snapshots(*found, *floor, planned)) return bad;
    if (auto bad = tidy_segments(*found, *floor, planned)) return bad;
    const auto left = survey(durable_segment_, now_);
    return left ? sdk::io_status{} : left.error();
  }
  return {};
}

sdk::io_status housekeeper::tidy_snapshots(const history_survey& found, zxid floor,
                                           const retention_plan& kept) {
  std::vector<std::string> superfluous;
  for (const auto at : found.snapshots) {
    if (at >= floor || held_.contains(at) || std::ranges::binary_search(kept.kept, at)) continue;
    superfluous.push_back(snapshot_path(at));
    sound_.erase(at);
  }
  TROUPE_CHECK(sound_.size() >= snapshots_kept_,
               "a snapshot is removed only if enough valid ones stay");
  const auto is_held = [&](const std::string& path) {
    return std::ranges::any_of(held_, [&](zxid at) { return snapshot_path(at) == path; });
  };
  TROUPE_AUDIT(std::ranges::none_of(superfluous, is_held), "retention removes no held snapshot");
  return retire(disk_, snapshot_directory, superfluous);
}

sdk::io_status housekeeper::tidy_segments(const history_survey& found, zxid floor,
                                          const retention_plan& kept) {
  oldest_needed_ = found.segment_after(or_older_hold(floor));
  oldest_retained_ = found.segment_after(or_older_hold(kept.kept.front()));
  TROUPE_CHECK(oldest_retained_ <= oldest_needed_ && oldest_needed_ <= durable_segment_,
               "retention keeps the segment where the log ends");
  spare_.clear();
  extra_spare_bytes_ = 0;
  std::vector<std::string> superfluous;
  for (auto old = found.segments.rbegin(); old != found.segments.rend(); ++old) {
    if (old->number >= oldest_retained_) continue;
    const bool is_extra = spare_.size() >= spares;
    if (old->bytes > max_spare_size_ ||
        (is_extra &&
         (!superfluous.empty() || extra_spare_bytes_ + old->bytes > kept.spare_bytes))) {
      superfluous.push_back(segment_path(old->number));
      continue;
    }
    spare_.push_back(old->number);
    if (is_extra) extra_spare_bytes_ += old->bytes;
  }
  std::ranges::reverse(superfluous);
  return retire(disk_, log_directory, superfluous);
}

sdk::io_result<std::unique_ptr<snapshot_reader>> housekeeper::hold_newest() {
  const auto all = list_snapshots(disk_);
  if (!all) return all.error();
  for (auto at = all->rbegin(); at != all->rend(); ++at) {
    if (!is_valid(*at)) continue;
    auto reader = snapshot_reader::open(disk_, instance_, *at, keys_);
    if (!reader) continue;
    held_.insert(*at);
    return std::move(*reader);
  }
  return std::unique_ptr<snapshot_reader>{};
}

void housekeeper::release(zxid snapshot, bool sound) {
  if (const auto held = held_.find(snapshot); held != held_.end()) held_.erase(held);
  if (!sound) sound_.erase(snapshot);
}

void housekeeper::begin_anew(zxid snapshot) {
  spare_.clear();
  held_.clear();
  sound_ = {snapshot};
  oldest_.reset();
  oldest_retained_ = extra_spare_bytes_ = 0;
}

sdk::io_result<disk_usage> housekeeper::usage() {
  disk_usage found;
  found.oldest = oldest_;
  const auto names = disk_.list(log_directory);
  if (!names) return names.error();
  for (const auto& name : *names) {
    const auto number = number_in(name, ".log");
    if (!number) continue;
    const auto reader = segment_reader::open(disk_, instance_, *number);
    if (!reader) return reader.error();
    ++found.segments;
    found.log_bytes += reader->size();
  }
  const auto snapshots = list_snapshots(disk_);
  if (!snapshots) return snapshots.error();
  found.snapshots = snapshots->size();
  if (!snapshots->empty()) found.newest_snapshot = snapshots->back();
  // A simulated disk can be larger than any sum.
  const auto free = std::min(disk_.free_bytes(), UINT64_MAX / 2);
  if (free == 0) return found;
  volume_usage volume{free + found.log_bytes, 0, snapshots_kept_};
  for (const auto at : *snapshots) {
    const auto file = disk_.open(snapshot_path(at), sdk::disk::mode::read);
    const auto size = file ? (*file)->size() : file.error();
    if (!size) continue;  // Retention and transfers report an unreadable snapshot.
    volume.room += *size;
    volume.snapshot_bytes = *size;
  }
  found.volume = volume;
  return found;
}

}  // namespace troupe::storage
