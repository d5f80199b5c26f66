/// The small files that record a migration from ZooKeeper, and the evidence that they give.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <troupe/base/history_verdict.hpp>

#include "runtime/offline/zookeeper/data_files.hpp"
#include "runtime/offline/zookeeper/import.hpp"

namespace troupe::offline::zookeeper {

/// The files that an import at `position` adds to the new data directory, by name and content.
std::vector<std::pair<std::string, std::string>> import_notes(const import_options& options,
                                                              const directory_position& position);

/// Changes nothing. Throws `read_error` if a note that the verdict depends on is corrupt.
evidence::migration examine_migration(const import_options& options, const data_files& files);

/// Updates the notes for a start that goes on. `must_join`: the server may not begin an empty tree.
void record_start(const import_options& options, const evidence::migration& found, bool must_join,
                  const reporter& report);

}  // namespace troupe::offline::zookeeper
