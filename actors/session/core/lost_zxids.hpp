/// Decides whether a client has seen a transaction that a restore has lost.
#pragma once

#include <algorithm>
#include <span>

#include <troupe/base/restore_info.hpp>

namespace troupe::session {

/// A full list may have dropped older restores, so every zxid before its first counts as lost.
[[nodiscard]] inline bool is_lost(zxid seen, std::span<const restore_info> restores) noexcept {
  if (restores.size() >= max_listed_restores && seen.value < restores.front().token_floor())
    return seen != zxid{};
  return std::ranges::any_of(restores, [&](const auto& restore) { return restore.has_lost(seen); });
}

}  // namespace troupe::session
