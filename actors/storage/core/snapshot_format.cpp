#include "actors/storage/core/snapshot_format.hpp"

#include "actors/storage/core/crc32c.hpp"
#include "actors/storage/core/little_endian.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view snapshot_magic = "troupesn";
constexpr std::size_t head_crc = 8, head_checked = 12, header_codec = 48;
constexpr std::uint32_t codec_zstd = 1;
constexpr std::size_t block_checked = 4;

}  // namespace

std::string encode(const snapshot_header& header) {
  std::string out{snapshot_magic};
  append(out, std::uint32_t{0});
  append(out, header.encrypted ? encrypted_snapshot_version : snapshot_version);
  append(out, header.instance);
  append(out, header.zxid.value);
  append(out, header.tree_digest);
  append(out, header.history_hash);
  append(out, codec_zstd);
  append(out, static_cast<std::uint32_t>(header.stamp.time.ms / 1000));
  append(out, header.stamp.ensemble);
  put(out.data() + head_crc, crc32c(std::string_view{out}.substr(head_checked)));
  return out;
}

decoded_snapshot_header decode_snapshot_header(std::string_view bytes) {
  if (bytes.size() < snapshot_header_size) return {{}, "the header is incomplete"};
  bytes = bytes.substr(0, snapshot_header_size);
  if (!bytes.starts_with(snapshot_magic)) return {{}, "this is not a snapshot"};
  if (crc32c(bytes.substr(head_checked)) != get<std::uint32_t>(bytes, head_crc)) {
    return {{}, "the header's checksum does not match"};
  }
  const auto version = get<std::uint32_t>(bytes, head_checked);
  if ((version != snapshot_version && version != encrypted_snapshot_version) ||
      get<std::uint32_t>(bytes, header_codec) != codec_zstd) {
    return {{}, "a newer release of Troupe wrote it (use that release)"};
  }
  snapshot_header header;
  header.instance = get<std::uint64_t>(bytes, 16);
  header.zxid = {get<std::uint64_t>(bytes, 24)};
  header.tree_digest = get<std::uint64_t>(bytes, 32);
  header.history_hash = get<std::uint64_t>(bytes, 40);
  header.encrypted = version == encrypted_snapshot_version;
  header.stamp.time = wall_time{std::int64_t{get<std::uint32_t>(bytes, 52)} * 1000};
  header.stamp.ensemble = get<std::uint64_t>(bytes, 56);
  return {header, ""};
}

bool stamp_snapshot(std::string& bytes, const backup_stamp& stamp) {
  auto header = decode_snapshot_header(bytes).header;
  if (!header) return false;
  header->stamp = stamp;
  bytes.replace(0, snapshot_header_size, encode(*header));
  return true;
}

std::string associated_with_key(const snapshot_header& header) {
  return encode(header).substr(16, 24);
}

std::string associated_with_block(std::uint32_t plain_size, std::uint32_t number) {
  std::string associated;
  append(associated, plain_size);
  append(associated, number);
  return associated;
}

block_codec::block_codec(const snapshot_header& of) noexcept {
  char bytes[24];
  put(bytes, of.instance);
  put(bytes + 8, of.zxid.value);
  put(bytes + 16, of.tree_digest);
  seed_ = crc32c({bytes, sizeof bytes});
}

void block_codec::add(std::string& out, std::uint32_t number, std::string_view packed,
                      std::size_t plain_size) const {
  const auto begin = out.size();
  append(out, std::uint32_t{0});
  append(out, static_cast<std::uint32_t>(packed.size()));
  append(out, static_cast<std::uint32_t>(plain_size));
  append(out, number);
  out.append(packed);
  put(out.data() + begin, crc32c(std::string_view{out}.substr(begin + block_checked), seed_));
}

block_header block_codec::announced(std::string_view header) noexcept {
  return {get<std::uint32_t>(header, 4), get<std::uint32_t>(header, 8),
          get<std::uint32_t>(header, 12)};
}

bool block_codec::is_sound(std::string_view block) const noexcept {
  return block.size() >= block_header_size &&
         crc32c(block.substr(block_checked), seed_) == get<std::uint32_t>(block, 0);
}

}  // namespace troupe::storage
