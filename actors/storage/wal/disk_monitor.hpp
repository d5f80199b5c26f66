/// Measures the data directory for the status and the metrics.
#pragma once

#include <troupe/roles/component.hpp>

#include "actors/storage/encryption_status.hpp"
#include "actors/storage/files/replaced_data.hpp"
#include "actors/storage/wal/context.hpp"

namespace troupe::storage {

using status_fields = decltype(role::component::status_report::facts);

/// Measurements can block, so they run on a worker, and each report shows the previous result.
class disk_monitor {
public:
  explicit disk_monitor(wal_context& context) : context_(context), sizes_(configured_sizes()) {}

  void open(data_directory& directory, const outdated_files& outdated);
  /// Counts the segments and snapshots again, and fits the log to the volume.
  void refresh_usage();
  /// Sets the gauges, and starts the measurements for the next call. May precede `open`.
  void publish();
  void report_usage(status_fields& fields) const;
  /// Adds nothing unless the directory is open and encrypted.
  void report_encryption(status_fields& fields) const;

private:
  struct free_space {
    std::uint64_t bytes = 0;
    monotonic_time measured_at;
  };

  /// Notices that the operator has deleted outdated files.
  void refresh_encryption();
  void resize_log(const volume_usage& volume);
  [[nodiscard]] log_sizes configured_sizes() const noexcept {
    const auto& configured = context_.settings.journal;
    return {configured.segment_bytes, configured.snapshot_log_bytes};
  }

  wal_context& context_;
  std::shared_ptr<housekeeper> keeper_;  ///< Null until `open`.
  journal* log_ = nullptr;               ///< Null until `open`.
  log_sizes sizes_;                      ///< Those that the log uses.
  bool is_too_small_ = false;            ///< The volume has less than the minimum of room.
  file_format format_;
  disk_usage usage_;
  std::optional<free_space> free_space_;  ///< Empty until the first measurement has ended.
  replaced_data replaced_;
  encryption_status encryption_;
  bool inventory_running_ = false;
  bool measuring_free_space_ = false;
};

}  // namespace troupe::storage
