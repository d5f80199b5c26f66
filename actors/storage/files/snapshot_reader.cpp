#include "actors/storage/files/snapshot_reader.hpp"

#include <zstd.h>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {

struct snapshot_reader::decompressor {
  std::unique_ptr<ZSTD_DCtx, std::size_t (*)(ZSTD_DCtx*)> context{ZSTD_createDCtx(),
                                                                  &ZSTD_freeDCtx};
};

snapshot_reader::snapshot_reader(std::unique_ptr<sdk::file> file, std::string path,
                                 const snapshot_header& header, std::uint64_t size)
    : file_(std::move(file)), path_(std::move(path)), header_(header), size_(size), codec_(header),
      decompressor_(std::make_unique<decompressor>()) {}

snapshot_reader::~snapshot_reader() = default;

failure snapshot_reader::broken(const std::string& what) const {
  return {
      formatted("{}: the snapshot is corrupt at offset {}: {}{}", path_, offset_, what, advice_)};
}

result<std::unique_ptr<snapshot_reader>>
snapshot_reader::open(sdk::disk& disk, std::uint64_t instance, zxid at, const shared_keys& keys) {
  return open(disk, instance, at, snapshot_path(at), keys);
}

result<std::unique_ptr<snapshot_reader>> snapshot_reader::open(sdk::disk& disk,
                                                               std::uint64_t instance, zxid at,
                                                               const std::string& name,
                                                               const shared_keys& keys) {
  auto reader = open_file(disk, name);
  if (!reader) return reader;
  const auto& header = (*reader)->header();
  const auto& path = (*reader)->path_;
  if (header.zxid != at) {
    return failure{formatted("{}: the snapshot's header has zxid {}, but its file name has zxid {} "
                             "(if the file was renamed, restore its name)",
                             path, to_text(header.zxid), to_text(at))};
  }
  if (header.instance != instance) {
    return failure{path + ": this snapshot belongs to another data directory (move it back there; "
                          "to copy data, use `troupe backup`)"};
  }
  if (header.encrypted) {
    if (auto bad = (*reader)->load_key(keys)) return *bad;
  }
  return reader;
}

result<std::unique_ptr<snapshot_reader>> snapshot_reader::open_file(sdk::disk& disk,
                                                                    const std::string& name) {
  const auto path = disk.full_path(name);
  auto file = disk.open(name, sdk::disk::mode::read);
  if (!file) return failure{file.error().message};
  const auto size = (*file)->size();
  if (!size) return failure{size.error().message};
  std::string bytes(snapshot_header_size, '\0');
  const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{bytes}));
  if (!got) return failure{got.error().message};
  bytes.resize(*got);
  const auto found = decode_snapshot_header(bytes);
  if (!found.header) return failure{formatted("{}: {}", path, found.problem)};
  return std::unique_ptr<snapshot_reader>{
      new snapshot_reader{std::move(*file), path, *found.header, *size}};
}

result<snapshot_header> snapshot_reader::verify_checksums(sdk::disk& disk,
                                                          const std::string& name) {
  const auto reader = open_file(disk, name);
  if (!reader) return reader.error();
  if (auto bad = (*reader)->verify()) return *bad;
  return (*reader)->header();
}

std::optional<failure> snapshot_reader::load_key(const shared_keys& keys) {
  const auto block = next_block();
  if (!block) return block.error();
  if (!*block || (*block)->size() != block_header_size + envelope_size)
    return broken("the first block holds no data key");
  const auto envelope = (*block)->substr(block_header_size);
  if (!keys || !keys->has(key_id_of(envelope)))
    return failure{formatted("{}: this snapshot needs the key {} (add it to encryption_key_file)",
                             path_, hex16(key_id_of(envelope)))};
  cipher_ = keys->open_envelope(associated_with_key(header_), envelope);
  if (!cipher_) return broken("its data key cannot be decrypted");
  return {};
}

result<std::string_view> snapshot_reader::frame_of(std::string_view block) {
  const auto stored = block.substr(block_header_size);
  if (!cipher_) return stored;
  const auto header = block_codec::announced(block);
  if (!cipher_->decrypt(decrypted_, associated_with_block(header.plain_size, header.number),
                        stored))
    return broken("a block cannot be decrypted");
  return std::string_view{decrypted_};
}

result<std::optional<std::string_view>> snapshot_reader::next_block() {
  if (size_ - offset_ < block_header_size) return broken("it ends without a trailer");
  block_.resize(block_header_size);
  auto got = file_->read_at(offset_, std::as_writable_bytes(std::span{block_}));
  if (!got) return failure{got.error().message};
  if (*got < block_header_size) return broken("the file shrank while it was read");
  const auto header = block_codec::announced(block_);
  if (header.packed_size > size_ - offset_ - block_header_size)
    return broken("a block extends beyond the end of the file");
  block_.resize(block_header_size + header.packed_size);
  got = file_->read_at(offset_, std::as_writable_bytes(std::span{block_}));
  if (!got) return failure{got.error().message};
  if (*got < block_.size()) return broken("the file shrank while it was read");
  if (!codec_.is_sound(block_)) return broken("a block's checksum does not match");
  if (header.number != blocks_) return broken("a block is out of order");
  offset_ += block_.size();
  if (header.packed_size > 0) {
    ++blocks_;
    plain_bytes_ += header.plain_size;
    return std::optional{std::string_view{block_}};
  }
  if (offset_ != size_) return broken("there is data after the trailer");
  return std::optional<std::string_view>{};
}

result<std::optional<blob>> snapshot_reader::next() {
  const auto block = next_block();
  if (!block) return block.error();
  if (!*block) return std::optional<blob>{};
  const auto header = block_codec::announced(**block);
  if (header.plain_size > 2 * largest_chunk) return broken("a block exceeds the maximum size");
  std::string plain(header.plain_size, '\0');
  const auto packed = frame_of(**block);
  if (!packed) return packed.error();
  const auto size = ZSTD_decompressDCtx(decompressor_->context.get(), plain.data(), plain.size(),
                                        packed->data(), packed->size());
  if (ZSTD_isError(size) != 0 || size != plain.size())
    return broken("a block cannot be decompressed");
  return std::optional{blob{std::string_view{plain}}};
}

result<std::optional<blob>> snapshot_reader::next_frame() {
  const auto block = next_block();
  if (!block) return block.error();
  if (!*block) return std::optional<blob>{};
  const auto frame = frame_of(**block);
  if (!frame) return frame.error();
  return std::optional{blob{*frame}};
}

std::optional<failure> snapshot_reader::verify() {
  while (true) {
    const auto block = next_block();
    if (!block) return block.error();
    if (!*block) return {};
    if (const auto frame = frame_of(**block); !frame) return frame.error();
  }
}

}  // namespace troupe::storage
