/// The restores that the tree has been through (docs/extend/handlers.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

/// The znode exists from the first restore on. Only super users can change it.
inline constexpr std::string_view restores_path = "/zookeeper/restores";
/// The znode lists this many of the newest restores.
inline constexpr std::size_t max_listed_restores = 32;

/// A restore from a backup or from a survivor. Every write after `source_zxid` is lost, although
/// clients may have seen it.
struct restore_info {
  /// Identifies the restore. Lost transactions have lower epochs, and new ones have higher epochs.
  std::uint32_t epoch = 0;
  zxid source_zxid = {};       ///< The source's last transaction.
  wall_time source_time = {};  ///< The time of that transaction, at which the lost interval begins.
  wall_time time = {};         ///< The time of the restore, at which the lost interval ends.
  bool run_missed = false;     ///< The operator states that no work ran in the lost interval.
  /// Recipes must give out no id of the lost interval again before an operator allows it. This is
  /// false with `run_missed`, and for the restores of release 0.8.0, which held no ids.
  bool holds_ids = false;

  /// A number above the zxids of all lost transactions, and below those of all new ones.
  [[nodiscard]] constexpr std::uint64_t token_floor() const noexcept {
    return zxid::of(epoch, 0).value;
  }
  /// Whether this restore has lost the transaction `id`.
  [[nodiscard]] constexpr bool has_lost(zxid id) const noexcept {
    return id.value > source_zxid.value && id.value < token_floor();
  }
  bool operator==(const restore_info&) const = default;
};

/// Parses the data of `restores_path`. The epochs ascend, and invalid lines are left out.
[[nodiscard]] std::vector<restore_info> decode_restores(std::string_view text);
/// Returns the data of `restores_path` after one more restore.
[[nodiscard]] std::string append_restore(std::string_view text, const restore_info& newest);

}  // namespace troupe
