#include "actors/storage/wal/disk_monitor.hpp"

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {

void disk_monitor::open(const data_directory& directory, const outdated_files& outdated) {
  keeper_ = directory.keeper;
  format_ = directory.format;
  if (format_.keys) encryption_.update(context_.ports.disk, *format_.keys, outdated);
}

void disk_monitor::refresh_usage() {
  context_.jobs.run(
      lane::files, [keeper = keeper_] { return keeper->usage(); },
      [this](const sdk::io_result<disk_usage>& found) {
        if (found)
          usage_ = *found;
        else if (!found.error().may_pass())
          context_.fail("the data directory cannot be read: " + found.error().message +
                        ". The server stops; start it again when the cause is fixed");
      });
}

void disk_monitor::refresh_encryption() {
  // New files use the current key, so a count of 0 stays 0.
  if (inventory_running_ || encryption_.outdated() == 0) return;
  inventory_running_ = true;
  context_.jobs.run(
      lane::files,
      [&disk = context_.ports.disk, format = format_] { return find_outdated_files(disk, format); },
      [this](const outdated_files& found) {
        inventory_running_ = false;
        encryption_.update(context_.ports.disk, *format_.keys, found);
      });
}

void disk_monitor::publish() {
  const auto& metrics = context_.metrics;
  metrics.outdated_files.set(encryption_.outdated());
  metrics.log_bytes.set(usage_.log_bytes);
  metrics.segments.set(usage_.segments);
  metrics.snapshot_files.set(usage_.snapshots);
  const auto oldest = usage_.oldest ? usage_.oldest->time : context_.ports.clock.wall();
  metrics.history_start.set(static_cast<double>(oldest.ms) / 1000);
  if (context_.stopping) return;
  refresh_encryption();
  if (std::exchange(measuring_free_space_, true)) return;
  context_.jobs.run(
      lane::files, [&disk = context_.ports.disk] { return disk.free_bytes(); },
      [this](std::uint64_t free) {
        measuring_free_space_ = false;
        free_space_ = {free, context_.ports.clock.now()};
        context_.metrics.free_bytes.set(free);
      });
}

void disk_monitor::report_usage(status_fields& fields) const {
  fields.emplace_back("segments", std::to_string(usage_.segments));
  fields.emplace_back("log_bytes", std::to_string(usage_.log_bytes));
  fields.emplace_back("snapshots", std::to_string(usage_.snapshots));
  fields.emplace_back("snapshot_zxid", to_text(usage_.newest_snapshot));
  if (usage_.oldest) fields.emplace_back("history_start_zxid", to_text(usage_.oldest->at));
  fields.emplace_back("log_reserve_bytes", std::to_string(context_.settings.retention.log_reserve));
  if (!free_space_) return;
  const auto age = context_.ports.clock.now() - free_space_->measured_at;
  fields.emplace_back("free_bytes", std::to_string(free_space_->bytes));
  fields.emplace_back("free_bytes_age_ms", std::to_string(age / milliseconds{1}));
}

void disk_monitor::report_encryption(status_fields& fields) const {
  if (!format_.keys) return;
  fields.emplace_back("encryption_key_id", hex16(format_.keys->current_id()));
  fields.emplace_back("outdated_files", std::to_string(encryption_.outdated()));
}

}  // namespace troupe::storage
