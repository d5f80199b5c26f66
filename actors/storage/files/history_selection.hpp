/// Selects the bytes that answer a request for retained history.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <troupe/base/history_transfer.hpp>

#include "actors/storage/files/housekeeper.hpp"

namespace troupe::storage {

struct history_query {
  history_request request;
  zxid newest;  ///< Committed and durable.
  position durable_end;
  history_clock now;
  std::uint64_t instance = 0;
  shared_keys keys;
  std::string nonce;  ///< Random, if the log is encrypted.
};

struct selected_history {
  history_manifest manifest;
  /// The last bytes of the last file, which are not on the disk: a packed batch without its
  /// transactions after `newest`, which may be uncommitted.
  std::string tail;
  std::optional<zxid> held;  ///< The keeper holds the files from here on, until it is released.
};

/// Reads up to two segments of the log, and one for each backward step of the clock that it passes.
/// Verifies the snapshot that it selects. A time selects the last transaction that is not later.
sdk::io_result<selected_history> select_history(sdk::disk& disk, housekeeper& keeper,
                                                const history_query& query);

}  // namespace troupe::storage
