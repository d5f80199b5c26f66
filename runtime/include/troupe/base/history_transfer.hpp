/// What an administrator asks of a server's retained history, and which files the server sends.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

struct history_request {
  /// The state after the transaction with this zxid, or after the last one up to this time.
  std::variant<zxid, wall_time> point;
  /// Whether the files must suffice to rebuild the state, and not only the later transactions.
  bool with_snapshot = true;
};

enum class history_outcome : std::uint8_t {
  found,
  too_old,       ///< The manifest's point is the oldest one that is retained.
  in_future,     ///< The zxid is above the newest one.
  no_such_zxid,  ///< The manifest's point is the last transaction before the zxid.
};

struct history_file {
  std::string path;  ///< Below the data directory.
  std::uint64_t size = 0;
};

struct history_manifest {
  history_outcome outcome = history_outcome::found;
  zxid point;
  /// The time of `point`. If the log lacks that transaction, the time of the next one, or 0.
  wall_time point_time;
  zxid newest;  ///< The log files end with this transaction, which is committed.
  /// In the order of the transfer: at most one snapshot, then segments. Empty unless the point was
  /// found; but without `with_snapshot`, a point that is too old gets all of the retained log.
  std::vector<history_file> files;
  std::uint64_t instance = 0;  ///< Identifies the data directory, as in the headers of its files.
  std::uint64_t ensemble = 0;  ///< The ensemble id, or 0 if the server has none.
};

}  // namespace troupe
