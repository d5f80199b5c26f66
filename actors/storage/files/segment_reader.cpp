#include "actors/storage/files/segment_reader.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/core/little_endian.hpp"

namespace troupe::storage {
namespace {

constexpr std::size_t window_size = 256 * 1024;

}  // namespace

segment_reader::segment_reader(std::unique_ptr<sdk::file> file, std::uint64_t instance,
                               std::uint64_t number, std::uint64_t size, shared_keys keys)
    : file_(std::move(file)), codec_(instance, number), number_(number), size_(size),
      keys_(std::move(keys)) {}

sdk::io_result<segment_reader> segment_reader::open(sdk::disk& disk, std::uint64_t instance,
                                                    std::uint64_t number, shared_keys keys) {
  auto file = disk.open(segment_path(number), sdk::disk::mode::read);
  if (!file) return file.error();
  const auto size = (*file)->size();
  if (!size) return size.error();
  return segment_reader{std::move(*file), instance, number, *size, std::move(keys)};
}

sdk::io_result<std::string_view> segment_reader::bytes(std::uint64_t offset, std::size_t size) {
  if (offset >= size_) return std::string_view{};
  size = static_cast<std::size_t>(std::min<std::uint64_t>(size, size_ - offset));
  if (offset < window_begin_ || offset + size > window_begin_ + window_.size()) {
    window_.resize(static_cast<std::size_t>(
        std::min<std::uint64_t>(std::max(size, window_size), size_ - offset)));
    const auto got = file_->read_at(offset, std::as_writable_bytes(std::span{window_}));
    if (!got) return got.error();
    window_.resize(*got);
    window_begin_ = offset;
  }
  return std::string_view{window_}.substr(static_cast<std::size_t>(offset - window_begin_), size);
}

sdk::io_result<decoded_header> segment_reader::header() {
  const auto begin = bytes(0, segment_header_size);
  if (!begin) return begin.error();
  auto found = decode_header(*begin);
  if (found.header && found.header->number != number_) found.header.reset();
  return found;
}

sdk::io_error segment_reader::error(int code, const std::string& what) const {
  return {code, formatted("segment {} {}", hex16(number_), what)};
}

sdk::io_status segment_reader::load_unpacker() {
  const auto found = header();
  if (!found) return found.error();
  if (!found->header || found->header->version != packed_log_version) return {};
  const auto first = stored_record_at(segment_header_size);
  if (!first) return first.error();
  if (!*first) return error(invalid_content, "has no valid first record");
  std::optional<cipher> key;
  if ((*first)->kind == record_kind::key) {
    const auto envelope = (*first)->body;
    if (envelope.size() == envelope_size && !(keys_ && keys_->has(key_id_of(envelope))))
      return error(ENOKEY, formatted("needs the encryption key {}; add it to encryption_key_file",
                                     hex16(key_id_of(envelope))));
    if (keys_) key = keys_->open_envelope(encode(*found->header), envelope);
    if (!key) return error(invalid_content, "has a corrupt data key");
  }
  unpacker_ = std::make_unique<batch_codec>(std::move(key));
  return {};
}

sdk::io_status segment_reader::unpack(std::uint64_t offset) {
  unpacked_.clear();
  if (!unpacker_) {
    if (auto bad = load_unpacker(); bad || !unpacker_) return bad;
  }
  const auto found = stored_record_at(offset);
  if (!found) return found.error();
  if (!*found || (*found)->kind != record_kind::packed) return {};
  unpacked_ = unpacker_->unpack(**found, offset);
  unpacked_offset_ = offset;
  if (!unpacked_.empty()) return {};
  return error(
      invalid_content,
      formatted("has a batch at offset {} that cannot be decrypted or decompressed", offset));
}

sdk::io_result<std::optional<record>> segment_reader::record_at(std::uint64_t offset,
                                                                std::size_t index) {
  if (unpacked_.empty() || unpacked_offset_ != offset) {
    auto found = stored_record_at(offset);
    if (!found || !*found || (*found)->kind != record_kind::packed) return found;
    if (auto bad = unpack(offset)) return *bad;
  }
  if (index >= unpacked_.size()) return std::optional<record>{};
  return std::optional{unpacked_[index]};
}

sdk::io_result<std::string>
segment_reader::shortened_record(std::uint64_t offset, std::size_t count, std::string_view nonce) {
  if (auto bad = unpack(offset)) return *bad;
  if (count == 0 || count >= unpacked_.size())
    return error(invalid_content, formatted("has changed at offset {}", offset));
  std::vector<encoded_txn> kept;
  for (const auto& txn : std::span{unpacked_}.first(count))
    kept.push_back({txn.zxid, blob{txn.body}});
  unpacked_.clear();
  std::string shortened;
  codec_.add_packed(shortened, kept.back().zxid, unpacker_->pack(kept, false, offset, nonce));
  return shortened;
}

sdk::io_result<std::optional<record>> segment_reader::stored_record_at(std::uint64_t offset) {
  const auto header = bytes(offset, record_header_size);
  if (!header) return header.error();
  if (header->size() < record_header_size) return std::optional<record>{};
  const auto size = codec_.announced_size(*header);
  // A length beyond the file is a broken one, and must not decide how much memory is taken.
  if (!size || *size > size_ - offset) return std::optional<record>{};
  const auto all = bytes(offset, *size);
  if (!all) return all.error();
  return codec_.decode(*all);
}

sdk::io_result<std::optional<position>> segment_reader::synced_through_after(std::uint64_t offset) {
  std::optional<position> newest;
  offset = (offset + record_alignment - 1) / record_alignment * record_alignment;
  while (offset + end_size <= size_) {
    const auto view = bytes(offset, window_size);
    if (!view) return view.error();
    // What the window cuts off is at the beginning of the next one.
    const bool is_last = offset + view->size() == size_;
    const auto least = is_last ? end_size : mark_size;
    if (view->size() < least) break;
    std::size_t at = 0;
    for (; at + least <= view->size(); at += record_alignment) {
      if (get<std::uint64_t>(*view, at + 8) != number_) continue;
      const auto found = codec_.decode(view->substr(at, mark_size));
      if (!found || (found->kind != record_kind::mark && found->kind != record_kind::end)) continue;
      const auto says = found->kind == record_kind::mark ? synced_through_of(*found)
                                                         : position{number_, offset + at};
      newest = std::max(newest.value_or(position{}), says);
    }
    offset += at;
  }
  return newest;
}

}  // namespace troupe::storage
