/// Prepares the log's next segment before the current one is full.
#pragma once

#include <atomic>

#include "actors/storage/wal/disk_monitor.hpp"
#include "actors/storage/wal/space_reporter.hpp"

namespace troupe::storage {

class segment_supplier {
public:
  segment_supplier(wal_context& context, data_directory& directory, space_reporter& space,
                   disk_monitor& monitor)
      : context_(context), directory_(directory), space_(space), monitor_(monitor) {}

  void prepare_if_needed() {
    if (const auto wanted = directory_.log.take_preparation()) prepare(*wanted);
    if (directory_.log.needs_segment_soon()) *haste_ = housekeeper::haste::urgent;
  }
  /// Reports that the log has run out of space, or has space again, if that has happened.
  void report_space() {
    if (const auto available = directory_.log.take_space_change())
      space_.update(space_reporter::source::log, *available, error_);
  }
  /// A write has found no space. The journal may ask for a segment again after `space_retry`.
  void wait_for_space(const std::string& error);

private:
  void prepare(const preparation& wanted);
  void on_prepared(sdk::io_result<prepared_segment>& segment);

  wal_context& context_;
  data_directory& directory_;
  space_reporter& space_;
  disk_monitor& monitor_;
  std::string error_;  ///< The latest lack of space; empty once a segment was prepared after it.
  sdk::timer retry_timer_;
  sdk::timer gentle_timer_;
  /// The latest preparation's haste. The actor writes it, and the job reads it.
  std::shared_ptr<std::atomic<housekeeper::haste>> haste_ =
      std::make_shared<std::atomic<housekeeper::haste>>();
};

}  // namespace troupe::storage
