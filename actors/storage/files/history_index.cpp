#include "actors/storage/files/history_index.hpp"

#include <algorithm>
#include <utility>

#include "actors/storage/codec/txn_time.hpp"
#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/segment_reader.hpp"

namespace troupe::storage {
namespace {

/// A corrupt record costs only the time: a start or a transfer reports it.
void read_first_transaction(segment_reader& reader, indexed_segment& segment) {
  // Only a key and the mark of a batch precede it, unless the first batches are empty.
  constexpr int max_records = 8;
  std::uint64_t offset = segment_header_size;
  for (int count = 0; count < max_records; ++count) {
    const auto found = reader.record_at(offset);
    if (!found) break;
    const auto& next = *found;
    if (!next || next->kind == record_kind::end) break;
    if (next->kind == record_kind::transaction) {
      segment.first_time = time_of_transaction(next->body);
      segment.first_zxid = next->zxid;
      break;
    }
    offset += next->size;
  }
}

/// Sets `log_bytes`, and lowers `time` to that of the first segment that begins after the base.
void measure_base(history_base& base, const history_survey& survey, const clock_steps& steps) {
  const auto first = survey.segment_after(base.at);
  bool has_time = false;
  wall_time latest{INT64_MIN};
  for (const auto& segment : survey.log) {
    if (segment.number >= first) base.log_bytes += segment.bytes;
    if (has_time || !segment.first_time || !segment.header) continue;
    const auto began = steps.elapsed_at(segment.first_zxid, *segment.first_time);
    // Elapsed time never goes back, so this time includes a step that the tree has not applied.
    if (began < latest) continue;
    latest = began;
    if (segment.header->previous < base.at) continue;
    base.time = std::min(base.time, began);
    has_time = true;
  }
}

}  // namespace

std::uint64_t history_survey::segment_after(zxid at) const {
  std::uint64_t number = 0;
  for (const auto& segment : segments) {
    if (segment.header && segment.header->previous <= at) number = segment.number;
  }
  return number;
}

sdk::io_result<history_survey> history_index::survey(std::uint64_t first_segment,
                                                     std::uint64_t durable_segment,
                                                     const history_clock& now) {
  history_survey found;
  if (auto bad = add_segments(found, durable_segment)) return *bad;
  for (const auto& segment : found.segments) {
    if (!segment.header || segment.number < first_segment) continue;
    if (!found.log.empty() && found.log.back().number != segment.header->previous_end.segment)
      found.log.clear();
    found.log.push_back(segment);
  }
  if (auto bad = add_bases(found, now)) return *bad;
  return found;
}

sdk::io_status history_index::add_segments(history_survey& survey, std::uint64_t durable_segment) {
  const auto names = disk_.list(log_directory);
  if (!names) return names.error();
  std::map<std::uint64_t, indexed_segment> known;
  for (const auto& name : *names) {
    const auto number = number_in(name, ".log");
    if (!number || *number > durable_segment) continue;
    const auto cached = segments_.find(*number);
    const auto segment = cached == segments_.end() ? read_segment(*number) : cached->second;
    if (!segment) return segment.error();
    if (segment->first_time) known.emplace(*number, *segment);
    survey.segments.push_back(*segment);
  }
  segments_ = std::move(known);
  return {};
}

sdk::io_result<indexed_segment> history_index::read_segment(std::uint64_t number) {
  auto reader = segment_reader::open(disk_, instance_, number, keys_);
  if (!reader) return reader.error();
  const auto found = reader->header();
  if (!found) return found.error();
  indexed_segment segment{number, reader->size(), found->header, std::nullopt};
  if (segment.header) read_first_transaction(*reader, segment);
  return segment;
}

sdk::io_status history_index::add_bases(history_survey& survey, const history_clock& now) {
  auto snapshots = list_snapshots(disk_);
  if (!snapshots) return snapshots.error();
  survey.snapshots = std::move(*snapshots);
  if (survey.log.empty()) return {};
  const auto log_after = survey.log.front().header.value_or(segment_header{}).previous;
  if (log_after == zxid{}) survey.bases.emplace_back();
  for (const auto at : survey.snapshots) {
    if (at < log_after || at == zxid{}) continue;
    const auto file = disk_.open(snapshot_path(at), sdk::disk::mode::read);
    const auto size = file ? (*file)->size() : file.error();
    // An unreadable snapshot is no base. It must not stop the server, which has other snapshots.
    if (!size && size.error().may_pass()) return size.error();
    if (size) survey.bases.push_back({at, {}, *size, 0});
  }
  std::map<zxid, wall_time> seen;
  for (auto& base : survey.bases) {
    base.time = first_seen_.try_emplace(base.at, now.elapsed).first->second;
    if (now.is_set) seen.emplace(base.at, base.time);
    measure_base(base, survey, now.steps);
  }
  first_seen_ = std::move(seen);
  return {};
}

sdk::io_result<std::vector<zxid>> list_snapshots(sdk::disk& disk) {
  const auto names = disk.list(snapshot_directory);
  if (!names) return names.error();
  std::vector<zxid> found;
  for (const auto& name : *names) {
    if (const auto at = number_in(name, ".snapshot")) found.push_back({*at});
  }
  return found;
}

}  // namespace troupe::storage
