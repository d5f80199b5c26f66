/// Finds out which earlier states the files of a data directory can rebuild.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/key_ring.hpp"
#include "actors/storage/core/log_format.hpp"
#include "actors/storage/core/retention.hpp"

namespace troupe::storage {

struct indexed_segment {
  std::uint64_t number = 0;
  std::uint64_t bytes = 0;
  std::optional<segment_header> header;  ///< Empty if it is absent or corrupt.
  std::optional<wall_time> first_time;   ///< Empty if the segment has no readable transaction.
  zxid first_zxid = {};                  ///< The transaction with that time.
};

/// Every list is ordered from old to new.
struct history_survey {
  std::vector<indexed_segment> segments;  ///< All, up to the one where the durable log ends.
  std::vector<zxid> snapshots;            ///< All; none is verified.
  /// The newest segments that continue one another. Each has a header.
  std::vector<indexed_segment> log;
  std::vector<history_base> bases;  ///< The states from which `log` has every transaction.

  /// The number of the segment in which the log after `at` begins, or 0.
  [[nodiscard]] std::uint64_t segment_after(zxid at) const;
};

/// Reads the start of each file once, and never a whole file. One thread at a time.
class history_index {
public:
  history_index(sdk::disk& disk, std::uint64_t instance, shared_keys keys)
      : disk_(disk), instance_(instance), keys_(std::move(keys)) {}

  /// Segments before `first_segment` may be recycled, so they are not part of the survey's log.
  sdk::io_result<history_survey> survey(std::uint64_t first_segment, std::uint64_t durable_segment,
                                        const history_clock& now);

private:
  sdk::io_status add_segments(history_survey& survey, std::uint64_t durable_segment);
  sdk::io_result<indexed_segment> read_segment(std::uint64_t number);
  sdk::io_status add_bases(history_survey& survey, const history_clock& now);

  sdk::disk& disk_;
  const std::uint64_t instance_;
  const shared_keys keys_;
  std::map<std::uint64_t, indexed_segment> segments_;  ///< Those with a `first_time`.
  /// The elapsed time at which a survey first found each base. That bounds the base's time until a
  /// later segment begins.
  std::map<zxid, wall_time> first_seen_;
};

/// Zxids of the snapshots in the directory, valid or not, oldest first.
sdk::io_result<std::vector<zxid>> list_snapshots(sdk::disk& disk);

}  // namespace troupe::storage
