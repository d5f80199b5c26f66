/// The body of a packed record: a batch's transactions, compressed and encrypted together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/txn.hpp>

#include "actors/storage/core/key_ring.hpp"
#include "actors/storage/core/log_format.hpp"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace troupe::storage {

/// The compression method and the length of the content.
inline constexpr std::size_t packed_prefix_size = 8;
/// A packed batch, with the key record of a new segment, exceeds the size of the same batch in
/// format 1 by at most this.
inline constexpr std::size_t packed_batch_overhead =
    record_size(envelope_size) + record_size(packed_prefix_size + encryption_overhead);

/// Packs and unpacks the batches of one segment. One thread at a time.
class batch_codec {
public:
  /// `key` is the segment's data key, if the segment is encrypted.
  explicit batch_codec(std::optional<cipher> key);

  /// Returns the body of the record at `offset`, valid until the next call. There is at least one
  /// transaction. A batch that compression does not shrink is stored as it is.
  std::string_view pack(std::span<const encoded_txn> txns, bool compress, std::uint64_t offset,
                        std::string_view nonce);
  /// Returns the transactions of the record at `offset`, valid until the next call, or none if the
  /// body is malformed or not authentic. Only the last one has a `size`: that of the whole record.
  std::vector<record> unpack(const record& packed, std::uint64_t offset);

private:
  /// Returns `content_` as a zstd frame, or nothing if that is no smaller.
  std::optional<std::string_view> compressed_content();
  /// Fills `content_` from a record's body. False if the body is invalid.
  bool load_content(std::string_view body, std::uint64_t offset);

  std::optional<cipher> cipher_;
  std::unique_ptr<ZSTD_CCtx_s, std::size_t (*)(ZSTD_CCtx_s*)> compressor_;    ///< Made on demand.
  std::unique_ptr<ZSTD_DCtx_s, std::size_t (*)(ZSTD_DCtx_s*)> decompressor_;  ///< Made on demand.
  std::string content_;  ///< The transactions of the last batch, one after another.
  std::string payload_;  ///< Its bytes between compression and encryption.
  std::string body_;     ///< The result of the last `pack`.
};

}  // namespace troupe::storage
