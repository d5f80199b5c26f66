#include "actors/storage/core/batch_codec.hpp"

#include <utility>

#include <zstd.h>

#include <troupe/base/check.hpp>

#include "actors/storage/core/little_endian.hpp"

namespace troupe::storage {
namespace {

constexpr std::uint32_t batch_stored = 0, batch_zstd = 1;
constexpr int batch_compression_level = 1;
/// Bounds the memory that a record can make a reader allocate beyond the record's own size.
constexpr std::size_t max_compressed_content = std::size_t{64} * 1024 * 1024;
/// A transaction's zxid and length.
constexpr std::size_t entry_header_size = 12;

/// The tag covers the prefix and the record's place in its segment.
std::string associated_with_batch(std::string_view body, std::uint64_t offset) {
  std::string associated{body.substr(0, packed_prefix_size)};
  append(associated, offset);
  return associated;
}

}  // namespace

batch_codec::batch_codec(std::optional<cipher> key)
    : cipher_(std::move(key)), compressor_(nullptr, &ZSTD_freeCCtx),
      decompressor_(nullptr, &ZSTD_freeDCtx) {}

std::optional<std::string_view> batch_codec::compressed_content() {
  if (content_.size() > max_compressed_content) return std::nullopt;
  if (!compressor_) compressor_.reset(ZSTD_createCCtx());
  payload_.resize(ZSTD_compressBound(content_.size()));
  const auto size = ZSTD_compressCCtx(compressor_.get(), payload_.data(), payload_.size(),
                                      content_.data(), content_.size(), batch_compression_level);
  TROUPE_CHECK(ZSTD_isError(size) == 0, "there is room for a compressed batch");
  if (size >= content_.size()) return std::nullopt;
  return std::string_view{payload_}.substr(0, size);
}

std::string_view batch_codec::pack(std::span<const encoded_txn> txns, bool compress,
                                   std::uint64_t offset, std::string_view nonce) {
  TROUPE_CHECK(!txns.empty(), "a packed record has a transaction");
  content_.clear();
  for (const auto& txn : txns) {
    append(content_, txn.zxid.value);
    append(content_, static_cast<std::uint32_t>(txn.body.size()));
    content_.append(txn.body.view());
  }
  const auto frame = compress ? compressed_content() : std::nullopt;
  const auto payload = frame.value_or(content_);
  body_.clear();
  append(body_, frame ? batch_zstd : batch_stored);
  append(body_, static_cast<std::uint32_t>(content_.size()));
  if (cipher_) {
    cipher_->encrypt(body_, nonce, associated_with_batch(body_, offset), payload);
  } else {
    body_.append(payload);
  }
  return body_;
}

bool batch_codec::load_content(std::string_view body, std::uint64_t offset) {
  if (body.size() < packed_prefix_size) return false;
  const auto method = get<std::uint32_t>(body, 0);
  const auto size = get<std::uint32_t>(body, 4);
  auto payload = body.substr(packed_prefix_size);
  if (cipher_) {
    if (!cipher_->decrypt(payload_, associated_with_batch(body, offset), payload)) return false;
    payload = payload_;
  }
  if (method == batch_stored) {
    content_.assign(payload);
    return content_.size() == size;
  }
  if (method != batch_zstd || size > max_compressed_content) return false;
  if (!decompressor_) decompressor_.reset(ZSTD_createDCtx());
  content_.resize(size);
  return ZSTD_decompressDCtx(decompressor_.get(), content_.data(), content_.size(), payload.data(),
                             payload.size()) == size;
}

std::vector<record> batch_codec::unpack(const record& packed, std::uint64_t offset) {
  if (!load_content(packed.body, offset)) return {};
  std::vector<record> txns;
  for (std::string_view rest = content_; !rest.empty();) {
    if (rest.size() < entry_header_size) return {};
    const zxid at{get<std::uint64_t>(rest, 0)};
    const auto size = get<std::uint32_t>(rest, 8);
    rest.remove_prefix(entry_header_size);
    if (size > rest.size()) return {};
    txns.push_back({record_kind::transaction, at, rest.substr(0, size), 0});
    rest.remove_prefix(size);
  }
  if (txns.empty() || txns.back().zxid != packed.zxid) return {};
  txns.back().size = packed.size;
  return txns;
}

}  // namespace troupe::storage
