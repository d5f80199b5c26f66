/// Lays out the transactions of an `entries` message without copying the large ones.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/txn.hpp>

namespace troupe::broadcast::codec {

/// A smaller transaction is copied, which costs less than a socket write of its own.
inline constexpr std::size_t min_shared_txn_bytes = 64 * 1024;

/// One message: the bytes of `head`, followed by those of each chunk of `tail`.
struct chunked_message {
  blob head;
  std::vector<blob> tail = {};
};

/// Completes a message. `skeleton` is its only segment, and ends with a `List(Entry)` that has one
/// blank entry per transaction. The result has the bytes that Cap'n Proto's builder would write.
chunked_message with_entry_bodies(std::string_view skeleton, std::span<const encoded_txn> txns);

}  // namespace troupe::broadcast::codec
