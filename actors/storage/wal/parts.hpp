/// The parts of `storage.wal` that exist once its data directory is open.
#pragma once

#include "actors/storage/wal/epoch_store.hpp"
#include "actors/storage/wal/history_trimmer.hpp"
#include "actors/storage/wal/range_reader.hpp"
#include "actors/storage/wal/segment_supplier.hpp"
#include "actors/storage/wal/snapshot_installer.hpp"

namespace troupe::storage {

/// A part refers only to parts above it.
struct wal_parts {
  wal_parts(wal_context& context, const file_format& format, const recovered_facts& found,
            disk_monitor& monitor, backup_sender& backups)
      : directory(context, format, found), space(context),
        epochs(context, directory.log, space, found.epochs),
        segments(context, directory, space, monitor),
        snapshots(context, directory, backups, monitor),
        appender(context, directory, found,
                 [this](const written_batch& done) {
                   if (!done.no_space.empty()) segments.wait_for_space(done.no_space);
                   snapshots.finish_if_durable();
                 }),
        changes(context, directory, appender, monitor), ranges(context, directory, changes),
        transfers(context, directory, changes),
        installer(context, directory, changes, snapshots, transfers, backups, appender.releases()),
        trimmer(context, directory, changes, monitor) {
    monitor.open(directory, found.outdated);
  }

  data_directory directory;
  space_reporter space;
  epoch_store epochs;
  segment_supplier segments;
  snapshot_taker snapshots;
  log_appender appender;
  history_changer changes;
  range_reader ranges;
  snapshot_transfers transfers;
  snapshot_installer installer;
  history_trimmer trimmer;
};

}  // namespace troupe::storage
