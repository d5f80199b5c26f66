#include "actors/broadcast/codec/entry_bodies.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>

#include <zab.capnp.h>

#include <troupe/base/check.hpp>

namespace troupe::broadcast::codec {
namespace {

constexpr std::size_t wire_word_bytes = sizeof(capnp::word);
/// An entry is its zxid and the pointer to its body.
constexpr std::size_t wire_entry_bytes = 2 * wire_word_bytes;
static_assert(wire::Entry::_capnpPrivate::dataWordSize == 1 &&
              wire::Entry::_capnpPrivate::pointerCount == 1);
static_assert(std::endian::native == std::endian::little);

using txn_span = std::span<const encoded_txn>;

char* store_word(char* to, std::uint64_t word) noexcept {
  std::memcpy(to, &word, sizeof word);
  return to + sizeof word;
}

std::size_t body_words(const encoded_txn& txn) noexcept {
  return (txn.body.size() + wire_word_bytes - 1) / wire_word_bytes;
}

std::size_t body_words(txn_span txns) noexcept {
  std::size_t words = 0;
  for (const auto& txn : txns)
    words += body_words(txn);
  return words;
}

/// Removes and returns the transactions before the first one that is shared. A shared body needs no
/// padding.
txn_span take_copied(txn_span& txns) {
  const auto shared = std::ranges::find_if(txns, [](const encoded_txn& txn) {
    return txn.body.size() >= min_shared_txn_bytes && txn.body.size() % wire_word_bytes == 0;
  });
  const txn_span copied{txns.begin(), shared};
  txns = txns.subspan(copied.size());
  return copied;
}

/// The bodies follow the last entry, in order.
char* store_entries(char* to, txn_span txns) {
  constexpr std::uint64_t byte_list = std::uint64_t{2} << 32 | 1;
  // Words between the end of an entry and its body.
  std::uint64_t distance = 2 * txns.size();
  for (const auto& txn : txns) {
    const std::uint64_t size = txn.body.size();
    distance -= 2;
    TROUPE_CHECK((size | distance) < std::uint64_t{1} << 29, "a list pointer can reach each body");
    to = store_word(to, txn.zxid.value);
    to = store_word(to, byte_list | distance << 2 | size << 35);
    distance += body_words(txn);
  }
  return to;
}

void store_bodies(char* to, txn_span txns) noexcept {
  for (const auto& txn : txns) {
    const auto body = txn.body.view();
    char* const end = to + body_words(txn) * wire_word_bytes;
    std::fill(std::copy(body.begin(), body.end(), to), end, '\0');
    to = end;
  }
}

}  // namespace

chunked_message with_entry_bodies(std::string_view skeleton, std::span<const encoded_txn> txns) {
  TROUPE_CHECK(skeleton.size() > txns.size() * wire_entry_bytes, "the skeleton has every entry");
  const std::uint64_t segment_words = skeleton.size() / wire_word_bytes + body_words(txns);
  auto rest = txns;
  const auto first = take_copied(rest);
  const auto head_bytes = skeleton.size() + (1 + body_words(first)) * wire_word_bytes;
  const auto fill_head = [&](std::span<char> bytes) {
    char* to = store_word(bytes.data(), segment_words << 32);  // The table of one segment.
    to = std::copy_n(skeleton.data(), skeleton.size() - txns.size() * wire_entry_bytes, to);
    store_bodies(store_entries(to, txns), first);
  };
  chunked_message message{blob::filled(head_bytes, fill_head)};
  while (!rest.empty()) {
    message.tail.push_back(rest.front().body);
    rest = rest.subspan(1);
    const auto copied = take_copied(rest);
    if (copied.empty()) continue;
    const auto fill = [&](std::span<char> bytes) { store_bodies(bytes.data(), copied); };
    message.tail.push_back(blob::filled(body_words(copied) * wire_word_bytes, fill));
  }
  return message;
}

}  // namespace troupe::broadcast::codec
