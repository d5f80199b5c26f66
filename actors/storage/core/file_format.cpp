#include "actors/storage/core/file_format.hpp"

#include "actors/storage/core/snapshot_format.hpp"

namespace troupe::storage {
namespace {

std::optional<file_info> inspect_segment(const segment_header& header, std::string_view records) {
  const auto first = record_codec{header.instance, header.number}.decode(records);
  if (records.size() <= end_size) return file_info{header.version, false};
  if (header.version == log_version) return file_info{header.version};
  if (!first) return std::nullopt;
  if (first->kind != record_kind::key) return file_info{header.version};
  if (first->body.size() != envelope_size) return std::nullopt;
  return file_info{header.version, true, key_id_of(first->body)};
}

std::optional<file_info> inspect_snapshot(const snapshot_header& header, std::string_view blocks) {
  if (!header.encrypted) return file_info{snapshot_version};
  const auto block = blocks.substr(0, block_header_size + envelope_size);
  if (block.size() < block_header_size + envelope_size || !block_codec{header}.is_sound(block))
    return std::nullopt;
  return file_info{encrypted_snapshot_version, true, key_id_of(block.substr(block_header_size))};
}

}  // namespace

bool file_info::is_outdated(const file_format& format) const {
  if (format.keys) return has_data && key_id != format.keys->current_id();
  return !format.compress && version != 1;
}

std::optional<file_info> inspect_file(std::string_view first_bytes) {
  if (const auto header = decode_header(first_bytes).header)
    return inspect_segment(*header, first_bytes.substr(segment_header_size));
  if (const auto header = decode_snapshot_header(first_bytes).header)
    return inspect_snapshot(*header, first_bytes.substr(snapshot_header_size));
  return std::nullopt;
}

}  // namespace troupe::storage
