#include "actors/storage/wal/disk_monitor.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <filesystem>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

/// Returns a `retain_bytes` that holds the history for all of `retain` at the recent rate of
/// writes, or 0 if the size limit does not shorten the history.
std::uint64_t needed_retain_bytes(const disk_usage& usage, const retention_settings& limits,
                                  std::uint64_t segment_bytes, const history_clock& now) {
  if (!usage.oldest || usage.oldest->at == zxid{} || limits.max_bytes == 0 || !now.is_set) return 0;
  const auto& oldest = *usage.oldest;
  const auto age_ms = limits.age / milliseconds{1};
  const auto span_ms = std::max<std::int64_t>(now.elapsed.ms - oldest.time.ms, 1);
  // The limit removes about a quarter at a time, so a smaller history is only young.
  const auto used = oldest.log_bytes + (usage.snapshots * oldest.snapshot_bytes);
  if (span_ms >= age_ms || used < limits.max_bytes / 2) return 0;
  // The newest segment has its full size before it is written.
  const auto written = oldest.log_bytes - std::min(oldest.log_bytes, segment_bytes);
  const auto per_ms = static_cast<double>(written) / static_cast<double>(span_ms);
  // `plan_retention` keeps up to five quarters of the age, each with a snapshot.
  const auto estimate = (1.25 * per_ms * static_cast<double>(age_ms)) +
                        (5 * static_cast<double>(oldest.snapshot_bytes));
  constexpr double max_retain_bytes = 0x1p40;
  const auto needed = static_cast<std::uint64_t>(std::min(estimate, max_retain_bytes));
  // A power of two leaves a margin, and rarely differs between two reports.
  return needed > limits.max_bytes ? std::bit_ceil(needed) : 0;
}

/// Formats `bytes`, a power of two, as a deployment file accepts it.
std::string power_of_two_size(std::uint64_t bytes) {
  constexpr std::array units{"B", "KiB", "MiB", "GiB", "TiB"};
  const auto unit = static_cast<std::size_t>(std::countr_zero(bytes)) / 10;
  return std::to_string(bytes >> (10 * unit)) + units.at(unit);
}

void report_replaced_data(const sdk::disk& disk, const replaced_data& found,
                          status_fields& fields) {
  if (found.empty()) return;
  std::uint64_t total = 0;
  for (const auto& [path, bytes] : found)
    total += bytes;
  const std::filesystem::path first = disk.full_path(found.begin()->first);
  fields.emplace_back("replaced_bytes", std::to_string(total));
  fields.emplace_back("replaced_directories", std::to_string(found.size()));
  fields.emplace_back("replaced_path", first.lexically_normal().string());
}

}  // namespace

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
          context_.fail(formatted("the data directory cannot be read: {}. The server stops; start "
                                  "it again when the cause is fixed",
                                  found.error().message));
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
  // Only a stopped server gains replaced data, so one search that finds none is enough.
  const bool searches = !free_space_ || !replaced_.empty();
  context_.jobs.run(
      lane::files,
      [&disk = context_.ports.disk, searches] {
        return std::pair{disk.free_bytes(), searches ? find_replaced_data(disk) : replaced_data{}};
      },
      [this](const std::pair<std::uint64_t, replaced_data>& measured) {
        const auto free = measured.first;
        replaced_ = measured.second;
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
  if (const auto needed = needed_retain_bytes(usage_, context_.settings.retention,
                                              sizes_.segment_bytes, context_.read_clock())) {
    auto text = "at the recent rate of writes, `retain_bytes` cuts the history shorter than "
                "`retain`; lower `retain`, or set `retain_bytes` to " +
                power_of_two_size(needed);
    if (free_space_ && free_space_->bytes < 2 * needed)
      text += formatted(" and provide {} of free disk space", power_of_two_size(2 * needed));
    fields.emplace_back("warning", std::move(text));
  }
  report_replaced_data(context_.ports.disk, replaced_, fields);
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
