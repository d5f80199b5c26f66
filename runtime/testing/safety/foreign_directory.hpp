/// The data directory of another ensemble's member, for a simulated disk.
#pragma once

#include <map>
#include <string>

#include <troupe/base/ids.hpp>
#include <troupe/testing/sim_disk.hpp>

namespace troupe::test::inline safety {

/// Contents by path.
using disk_files = std::map<std::string, std::string>;

/// The server that uses `disk` must be down for these two.
disk_files files_of(testing::sim_disk& disk);
void replace_files(testing::sim_disk& disk, const disk_files& files);

/// A voter with a far higher epoch than any simulation reaches, so that it wins every election.
disk_files foreign_files(server_id server);
/// Whether a disk with `foreign_files` still has their ensemble id and epochs.
bool is_foreign_and_untouched(testing::sim_disk& disk);

bool has_ensemble_id(const testing::sim_disk& disk);

}  // namespace troupe::test::inline safety
