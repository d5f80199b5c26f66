#include "actors/learner/readers/snapshot_file.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "actors/learner/readers/znodes.hpp"

namespace troupe::zk_data {
namespace {

/// A seal is a checksum of the file so far, and the string "/".
constexpr std::size_t seal_bytes = 13;
constexpr std::size_t digest_section_bytes = 20 + seal_bytes;

using zk::jute_reader;

void check_seal(buffered_input& input) {
  const auto expected = input.checksum();
  if (jute_reader{input.peek(8)}.uint64() != expected)
    throw read_error{"the checksum does not match the data before it"};
  input.take(8);
  if (input.read(&jute_reader::buffer) != "/")
    throw read_error{"the mark after the checksum is missing"};
}

/// A zxid with the counter 0 names the start of an epoch, not a transaction.
void note_zxid(zxid& newest, zxid seen) {
  if (seen.counter() != 0) newest = std::max(newest, seen);
}

/// ZooKeeper 3.6 added a section with the digest, and 3.9 one with a zxid. Both are optional.
void read_sections(buffered_input& input, snapshot_info& info) {
  if (input.peek(digest_section_bytes).size() == digest_section_bytes) {
    const zxid at{input.read(&jute_reader::uint64)};
    const auto version = input.read(&jute_reader::int32);
    const auto value = input.read(&jute_reader::uint64);
    check_seal(input);
    note_zxid(info.newest, at);
    if (version == digest_version && at != zxid{}) info.digest = {at, value};
  }
  if (!input.at_end()) {
    note_zxid(info.newest, {input.read(&jute_reader::uint64)});
    check_seal(input);
  }
  if (!input.at_end()) throw read_error{"unknown data follows the end of the snapshot"};
}

}  // namespace

bool snapshot_body::read(jute_reader& input) {
  if (part_ == part::znodes) return read_node(input);
  if (part_ == part::sessions) {
    const session_id session{input.uint64()};
    const auto timeout_ms = input.int32();
    if (!input.ok()) return false;
    tree_.open_session(session, timeout_ms);
    --remaining_;
  } else if (part_ == part::acls) {
    const auto key = input.int64();
    auto list = input.acl();
    if (!input.ok()) return false;
    acl_numbers_[key] = tree_.number_of(std::move(list));
    --remaining_;
  } else {
    remaining_ = input.int32();
    if (!input.ok()) return false;
    part_ = part_ == part::session_count ? part::sessions : part::acls;
  }
  if (remaining_ <= 0) part_ = part_ == part::sessions ? part::acl_count : part::znodes;
  return false;
}

/// The path "/" stands alone, and ends the list of znodes.
bool snapshot_body::read_node(jute_reader& input) {
  const auto path = input.buffer().value_or("");
  if (path == "/") {
    part_ = part::end;
    return false;
  }
  stored_node node;
  node.data = input.buffer();
  const auto key = acl_numbers_.find(input.int64());
  node.acl = key == acl_numbers_.end() ? data_tree::unknown_acl : key->second;
  node.czxid = {input.uint64()};
  node.mzxid = {input.uint64()};
  node.ctime_ms = input.int64();
  node.mtime_ms = input.int64();
  node.version = input.int32();
  node.cversion = input.int32();
  node.aversion = input.int32();
  node.owner = input.uint64();
  node.pzxid = {input.uint64()};
  if (!input.ok()) return false;
  tree_.restore(path, node);
  if (path != config_path) {
    for (const auto seen : {node.czxid, node.mzxid, node.pzxid})
      note_zxid(newest_, seen);
  }
  return true;
}

snapshot_info read_snapshot(buffered_input& input, data_tree& into,
                            const std::function<void()>& on_node) {
  if (jute_reader{input.peek(4)}.int32() != snapshot_magic)
    throw read_error{"this is not a ZooKeeper snapshot"};
  input.take(4);
  if (input.read(&jute_reader::int32) != file_version)
    throw read_error{"the format version is not 2"};
  input.take(8);  // The database id is unused.
  snapshot_body body{into};
  while (!body.is_complete())
    if (input.read([&](jute_reader& fields) { return body.read(fields); })) on_node();
  snapshot_info info;
  info.newest = body.newest();
  check_seal(input);
  read_sections(input, info);
  return info;
}

}  // namespace troupe::zk_data
