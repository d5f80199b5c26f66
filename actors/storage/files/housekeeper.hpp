/// Makes room for the log, and takes away what snapshots have made superfluous.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/volume_fit.hpp"
#include "actors/storage/files/history_index.hpp"
#include "actors/storage/files/log_writer.hpp"
#include "actors/storage/files/snapshot_reader.hpp"

namespace troupe::storage {

/// What is on the disk, for people.
struct disk_usage {
  std::uint64_t segments = 0;
  std::uint64_t log_bytes = 0;
  std::uint64_t snapshots = 0;
  zxid newest_snapshot;
  std::optional<history_base> oldest;  ///< The start of the retained history, if it is known.
  std::optional<volume_usage> volume;  ///< Empty if the free space is 0 or unknown.
};

struct retention_review {
  std::uint64_t oldest_needed = 0;  ///< Older segments exist only as retained history.
  bool has_changed = false;         ///< `usage` has another result than before.
};

/// Works beside the log's writer and never touches a segment that it writes. One thread at a time.
class housekeeper {
public:
  /// How a new segment gets the rest of its space.
  enum class haste : std::uint8_t {
    gentle,  ///< Zeros in small steps, each of which is synced.
    quick,   ///< Zeros with one sync at the end.
    urgent,  ///< No more zeros, because the log is about to need the segment.
  };
  /// A preparation calls this after each step. An empty function stands for `quick`.
  using urgency = std::function<haste()>;

  housekeeper(sdk::disk& disk, std::uint64_t instance, std::size_t snapshots_kept,
              shared_keys keys = {}, retention_settings retention = {});

  /// Takes the place of a segment on the disk, durably: an old segment that is no longer needed, or
  /// zeros. What is left of a failed attempt is removed. Retained history yields to it.
  /// Once a new segment is urgent, the rest of its space is only reserved.
  sdk::io_result<prepared_segment> prepare(const preparation& wanted,
                                           const urgency& current_haste = {});
  /// The volume allows only `sizes`, or again the configured ones. Retention leaves room for them.
  void resize(log_sizes sizes, bool is_reduced);

  /// Keeps the newest sound snapshots and every segment with anything after the oldest of them, and
  /// removes the rest, but for a few segments to be used again. Nothing is removed before there are
  /// enough snapshots. `durable_segment` is the newest segment that was synced.
  /// The history that `plan_retention` selects stays too.
  sdk::io_status tidy(std::uint64_t durable_segment, const history_clock& now = {});
  /// Calls `tidy` if `may_remove` and if retention drops something. Otherwise it is cheap.
  sdk::io_result<retention_review> review(std::uint64_t durable_segment, const history_clock& now,
                                          bool may_remove);
  /// Removes the history that neither recovery nor a transfer needs. Returns whether there was any.
  sdk::io_result<bool> yield_history();
  sdk::io_result<history_survey> survey(std::uint64_t durable_segment, const history_clock& now);

  /// The oldest segment that is still needed, as the last `tidy` has decided: older ones may be
  /// removed or used again at any time.
  [[nodiscard]] std::uint64_t oldest_needed() const noexcept { return oldest_needed_; }

  /// Opens the newest sound snapshot. It and the log after it stay until `release`. Null if there
  /// is none.
  sdk::io_result<std::unique_ptr<snapshot_reader>> hold_newest();
  /// The log after `at`, and a snapshot at `at`, stay until `release`.
  void hold(zxid at) { held_.insert(at); }
  /// Verifies a snapshot, unless it is known to be valid.
  bool is_valid(zxid snapshot);
  /// It was held. If it is not `sound`, it has to be checked again before it is used.
  void release(zxid snapshot, bool sound);
  /// Nothing is on the disk any more but this snapshot, and a log that begins after it.
  void begin_anew(zxid snapshot);

  /// The snapshot is known to be sound and need not be checked again.
  void trust(zxid snapshot) { sound_.insert(snapshot); }

  sdk::io_result<disk_usage> usage();

private:
  sdk::io_result<prepared_segment> try_prepare(const preparation& wanted,
                                               const urgency& current_haste);
  sdk::io_result<prepared_segment> recycle(std::uint64_t old, std::uint64_t number);
  sdk::io_result<prepared_segment> create(const preparation& wanted, const urgency& current_haste);
  /// Opens a segment under its new name, once that is durable.
  sdk::io_result<prepared_segment> settle(std::uint64_t number);
  sdk::io_result<prepared_segment> grow(const preparation& wanted);
  /// Removes the half of a segment that there was space for, and the spare ones.
  sdk::io_status make_room();
  sdk::io_status tidy_with(const retention_settings& retention);
  /// `floor` is the oldest snapshot that recovery needs.
  retention_plan plan(const history_survey& found, zxid floor, const retention_settings& retention);
  /// Whether `tidy` would remove retained history, if all snapshots are valid.
  bool is_due(const history_survey& found, const retention_settings& retention);
  sdk::io_status tidy_snapshots(const history_survey& found, zxid floor,
                                const retention_plan& kept);
  sdk::io_status tidy_segments(const history_survey& found, zxid floor, const retention_plan& kept);
  [[nodiscard]] zxid or_older_hold(zxid at) const;

  sdk::disk& disk_;
  const std::uint64_t instance_;
  const std::size_t snapshots_kept_;
  const shared_keys keys_;
  retention_settings retention_;
  std::uint64_t max_spare_size_ = UINT64_MAX;  ///< A larger segment is not recycled.
  history_index index_;
  std::uint64_t durable_segment_ = 0;  ///< As of the last survey.
  history_clock now_;                  ///< As of the last survey.
  std::optional<history_base> oldest_;
  std::set<zxid> sound_;
  std::multiset<zxid> held_;
  std::uint64_t oldest_needed_ = 0;
  std::uint64_t oldest_retained_ = 0;    ///< Older segments are spare.
  std::uint64_t extra_spare_bytes_ = 0;  ///< The part of `spare_` that the plan has allowed.
  std::vector<std::uint64_t> spare_;  ///< covered segments, kept to be used again
};

}  // namespace troupe::storage
