#include <string>

#include <troupe/base/check.hpp>
#include <troupe/testing/sim_disk.hpp>

#include "actors/storage/core/batch_codec.hpp"
#include "actors/storage/core/batch_cut.hpp"
#include "actors/storage/core/crc32c.hpp"
#include "actors/storage/core/file_names.hpp"
#include "actors/storage/core/little_endian.hpp"
#include "actors/storage/files/inventory.hpp"
#include "actors/storage/files/log_scan.hpp"
#include "actors/storage/files/snapshot_reader.hpp"
#include "test/fuzz/script.hpp"
#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {
namespace {

constexpr std::uint64_t packed_instance = 0x1234;

/// The key of the frozen samples.
storage::shared_keys sample_keys() {
  return storage::key_ring::parse(std::string(64, 'a')).value();
}

std::string zeros_as_random(std::size_t size) { return std::string(size, '\0'); }

void fuzz_key_file(std::string_view text) {
  const auto keys = storage::key_ring::parse(text);
  if (!keys) {
    TROUPE_CHECK(keys.error().message.size() < 64, "an error does not quote a key");
    return;
  }
  const auto made = (*keys)->make_data_key("header", zeros_as_random);
  TROUPE_CHECK((*keys)->open_envelope("header", made.envelope), "a ring opens its own envelope");
  TROUPE_CHECK(!(*keys)->open_envelope("other", made.envelope), "and only for the same file");
}

/// Packs the transactions of a valid body again, with a key; they must come out unchanged.
void fuzz_packed_body(script& in) {
  const zxid last{in.u64()};
  storage::batch_codec plain{std::nullopt};
  std::vector<encoded_txn> txns;
  for (const auto& txn : plain.unpack({storage::record_kind::packed, last, in.rest(), 8}, 64))
    txns.push_back({txn.zxid, blob{txn.body}});
  if (txns.empty()) return;
  storage::batch_codec keyed{storage::cipher{zeros_as_random(storage::key_size)}};
  const std::string body{keyed.pack(txns, true, 64, storage::counter_nonce(64))};
  const storage::record packed{storage::record_kind::packed, last, body, 8};
  TROUPE_CHECK(keyed.unpack(packed, 72).empty(), "a record is bound to its offset");
  const auto again = keyed.unpack(packed, 64);
  TROUPE_CHECK(again.size() == txns.size(), "packing loses no transaction");
  for (std::size_t i = 0; i < txns.size(); ++i) {
    TROUPE_CHECK(again[i].zxid == txns[i].zxid && again[i].body == txns[i].body.view(),
                 "packing changes no transaction");
  }
}

/// Scans a segment whose records have valid checksums and arbitrary bodies.
void fuzz_packed_segment(script& in) {
  auto bytes =
      encode(storage::segment_header{1, packed_instance, {}, {}, 0, storage::packed_log_version});
  const storage::record_codec codec{packed_instance, 1};
  while (!in.ended()) {
    const auto kind = in.u8() % 3;
    const auto last = zxid::of(1, in.u8());
    const auto body = in.take(in.u16());
    if (kind == 0) codec.add_mark(bytes, {1, bytes.size()}, last);
    if (kind == 1) codec.add_key(bytes, body);
    if (kind == 2) codec.add_packed(bytes, last, body);
  }
  testing::sim_disk disk{1};
  disk.put(storage::segment_path(1), bytes);
  const auto keys = sample_keys();
  if (storage::check_keys(disk, keys)) return;
  const auto log = storage::scan_log(disk, packed_instance, {}, keys);
  TROUPE_CHECK(!log || log->end.offset == bytes.size(), "a valid checksum is never a torn write");
}

/// Reads a snapshot whose blocks have valid checksums and arbitrary contents.
void fuzz_encrypted_snapshot(script& in) {
  const storage::snapshot_header header{packed_instance, zxid::of(1, 3), 7, 0, true};
  auto bytes = encode(header);
  for (std::uint32_t number = 0; !in.ended(); ++number) {
    const auto plain_size = in.u16();
    storage::block_codec{header}.add(bytes, number, in.take(in.u16()), plain_size);
  }
  testing::sim_disk disk{1};
  disk.put(storage::snapshot_path(header.zxid), bytes);
  const auto keys = sample_keys();
  if (storage::check_keys(disk, keys)) return;
  const auto reader = storage::snapshot_reader::open(disk, packed_instance, header.zxid, keys);
  if (!reader) return;
  for (auto chunk = (*reader)->next(); chunk && *chunk; chunk = (*reader)->next()) {
    TROUPE_CHECK(chunk->value_or(blob{}).view() == "the secret tree",
                 "only the sample's content is authentic");
  }
}

void fuzz_batch_cut(std::string_view unchecked) {
  std::string bytes{unchecked};
  storage::append(bytes, storage::crc32c(bytes));
  const auto cut = storage::decode_batch_cut(bytes);
  TROUPE_CHECK(!cut || encode(*cut) == bytes, "a note has one encoding");
}

}  // namespace

void packed_storage(std::string_view input) {
  script in{input};
  switch (in.u8() % 5) {
  case 0:
    return fuzz_key_file(in.rest());
  case 1:
    return fuzz_packed_body(in);
  case 2:
    return fuzz_packed_segment(in);
  case 3:
    return fuzz_encrypted_snapshot(in);
  default:
    return fuzz_batch_cut(in.rest());
  }
}

}  // namespace troupe::fuzz
