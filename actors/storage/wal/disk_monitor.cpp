#include "actors/storage/wal/disk_monitor.hpp"

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {

void disk_monitor::open(data_directory& directory, const outdated_files& outdated) {
  keeper_ = directory.keeper;
  log_ = &directory.log;
  format_ = directory.format;
  if (format_.keys) encryption_.update(context_.ports.disk, *format_.keys, outdated);
}

void disk_monitor::refresh_usage() {
  context_.jobs.run(
      lane::files, [keeper = keeper_] { return keeper->usage(); },
      [this](const sdk::io_result<disk_usage>& found) {
        if (found) {
          usage_ = *found;
          if (usage_.volume) resize_log(*usage_.volume);
        } else if (!found.error().may_pass()) {
          context_.fail("the data directory cannot be read: " + found.error().message +
                        ". The server stops; start it again when the cause is fixed");
        }
      });
}

void disk_monitor::resize_log(const volume_usage& volume) {
  const auto fit = fit_volume(configured_sizes(), volume);
  log_->resize(fit);
  const bool was_too_small = std::exchange(is_too_small_, volume.room < fit.min_room);
  if (is_too_small_ && !was_too_small) {
    sdk::log::warning("volume_too_small",
                      {{"path", context_.ports.disk.full_path("")},
                       {"room_bytes", volume.room},
                       {"min_bytes", fit.min_room},
                       {"do", "give the data directory at least min_bytes, or the log and the "
                              "snapshots will fill the volume"}});
  }
  if (std::exchange(sizes_, fit.sizes) == fit.sizes) return;
  sdk::log::info("log_resized", {{"room_bytes", volume.room},
                                 {"segment_bytes", sizes_.segment_bytes},
                                 {"snapshot_log_bytes", sizes_.snapshot_log_bytes}});
  context_.jobs.run(
      lane::files,
      [keeper = keeper_, sizes = sizes_, is_reduced = sizes_ != configured_sizes()] {
        keeper->resize(sizes, is_reduced);
      },
      [] {});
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
  const auto now = context_.read_clock();
  const auto oldest = (usage_.oldest ? usage_.oldest->time : now.elapsed) + now.steps.offset();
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
  fields.emplace_back("log_reserve_bytes", std::to_string(sizes_.reserve()));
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
