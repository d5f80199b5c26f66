/// The sticky assignment of partitions to weighted members.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace groups {

/// A position in a list of members, or `no_member`.
using member_index = std::int32_t;
inline constexpr member_index no_member = -1;

/// Returns a member for each partition. `previous` has each partition's member so far.
///
/// Each member gets its share by weight, rounded up or down. No other such assignment differs from
/// `previous` in fewer partitions. If all weights are zero, no partition gets a member.
[[nodiscard]] std::vector<member_index> assign(std::span<const member_index> previous,
                                               std::span<const std::uint32_t> weights);

}  // namespace groups
