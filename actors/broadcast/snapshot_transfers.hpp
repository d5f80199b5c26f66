/// The snapshots that a member reads for its learners, and the one that it receives.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include <troupe/roles/storage.hpp>
#include <troupe/roles/tree.hpp>

#include "actors/broadcast/core/zab/effects.hpp"

namespace troupe::broadcast {

/// Tells apart the two readers of storage's snapshots: the leading core, which sends them to
/// learners, and the tree, which reloads a received snapshot from the disk.
class snapshot_transfers {
public:
  struct read_result {
    zab::snapshot_part part;  ///< For the core.
    bool release = false;     ///< Storage holds a snapshot that the core will not release.
  };

  [[nodiscard]] role::storage::read_snapshot begin_read(const zab::effect::read_snapshot& effect);
  [[nodiscard]] role::storage::release_snapshot end_read(std::uint64_t token);
  /// Translates storage's answer for the core. Returns nothing if that read has ended.
  [[nodiscard]] std::optional<read_result> read(role::storage::snapshot_piece& answer);

  /// Returns the request to replace the history with the received snapshot.
  [[nodiscard]] role::storage::install_end begin_completion() noexcept;
  /// Storage has reported a failed installation. Returns true if the completion has failed.
  [[nodiscard]] bool fail_completion() noexcept;
  /// The history is now the snapshot at `base`. Returns the request to read it for the tree.
  [[nodiscard]] role::storage::read_snapshot begin_reload(zxid base);
  /// Returns the zxid of the snapshot that the tree now has.
  [[nodiscard]] zxid end_reload();
  [[nodiscard]] std::optional<std::uint64_t> reload_token() const noexcept;
  /// Whether a received snapshot is replacing the history or the tree.
  [[nodiscard]] bool replaces_history() const noexcept { return completing_ || reload_base_; }

private:
  /// The core's tokens are below this value, and those of reloads are above it.
  static constexpr std::uint64_t reload_tokens = std::uint64_t{1} << 63;

  std::map<std::uint64_t, zxid> reads_;  ///< By token: the oldest snapshot that the core accepts.
  bool completing_ = false;
  std::optional<zxid> reload_base_;  ///< Set while the tree reloads.
  std::uint64_t reloads_ = 0;
};

/// Returns the beginning or the chunk in `answer` as a message for the tree; otherwise nothing.
[[nodiscard]] std::optional<role::tree::load> to_load(role::storage::snapshot_piece& answer);

}  // namespace troupe::broadcast
