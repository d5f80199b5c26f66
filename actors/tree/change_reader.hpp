/// Answers questions for what has changed.
#pragma once

#include <cstdint>

#include <troupe/roles/tree.hpp>

#include "actors/tree/core/reading/change_feed.hpp"
#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// Whether an answer names the znodes that an ACL has closed to the reader. Each is a `skipped`
/// entry that, unlike the others, has the znode's czxid in its stat.
enum class closed_znodes : std::uint8_t { omitted, reported };

/// The changes that were asked for. So many transactions at most are looked at, so that a question
/// whose prefix seldom fits takes no long time; `through` says how far that was.
role::tree::changes read_changes(const state& current, const change_feed& all,
                                 const role::tree::read_changes& asked,
                                 closed_znodes closed = closed_znodes::omitted);

inline constexpr std::size_t most_changes_looked_at = 4096;

/// All nodes at and below the prefix that may be read, as they are now; or that they are too many,
/// which is found out before much is looked at.
role::tree::changes read_contents(const state& from, const role::tree::read_changes& asked,
                                  closed_znodes closed = closed_znodes::omitted);

/// What a node counts beside its data.
inline constexpr std::size_t bytes_of_a_node = 512;

}  // namespace troupe::tree
