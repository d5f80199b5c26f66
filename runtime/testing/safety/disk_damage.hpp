/// What a disk may do to files that nobody is using.
#pragma once

#include <cstdint>

#include <troupe/base/prng.hpp>
#include <troupe/testing/sim_disk.hpp>

namespace troupe::test::inline safety {

enum class disk_damage : std::uint8_t {
  flipped_bits,       ///< one to three, in one file
  lost_write,         ///< a sector is as it was before it was written: empty
  misdirected_write,  ///< a sector has what belongs into another one of the same file
};

/// Damages a log segment or a snapshot of a server that is down, durably. False if it has neither.
///
/// Never the last batch after a crash, which cannot be told from one that was torn
/// (docs/internals/formats.md): only what a later record says was durable; after a clean stop, all
/// of it.
bool damage_history(testing::sim_disk& disk, prng& random, disk_damage how);

/// Does what a careless operator may do to a server that is down: shortens or deletes the newest
/// segment, or deletes all segments. False if the log is empty.
bool remove_log_end(testing::sim_disk& disk, prng& random);

}  // namespace troupe::test::inline safety
