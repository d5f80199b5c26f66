/// Applies the retention between snapshots, because history also ages and disks also fill then.
#pragma once

#include "actors/storage/wal/disk_monitor.hpp"
#include "actors/storage/wal/history_changer.hpp"

namespace troupe::storage {

class history_trimmer {
public:
  history_trimmer(wal_context& context, data_directory& directory, const history_changer& changes,
                  disk_monitor& monitor)
      : context_(context), directory_(directory), changes_(changes), monitor_(monitor) {}

  /// The first review removes nothing, because that would first verify snapshots and so delay the
  /// start. It hides the retained log from learners.
  void start() { review(false); }

private:
  void review(bool may_remove);
  void schedule();

  wal_context& context_;
  data_directory& directory_;
  const history_changer& changes_;
  disk_monitor& monitor_;
  sdk::timer timer_;
};

}  // namespace troupe::storage
