#include "runtime/offline/zookeeper/snapshot_file.hpp"

#include <algorithm>
#include <map>
#include <string>

#include "runtime/offline/zookeeper/znodes.hpp"

namespace troupe::offline::zookeeper {
namespace {

/// The bytes of a znode behind its data: the key of its ACL, and its Stat.
constexpr std::size_t node_tail_bytes = 68;
/// A seal is a checksum of the file so far, and the string "/".
constexpr std::size_t seal_bytes = 13;
constexpr std::size_t digest_section_bytes = 20 + seal_bytes;

using acl_keys = std::map<std::int64_t, std::uint32_t>;

void check_seal(jute_input& input) {
  const auto expected = input.checksum();
  if (jute_input{input.peek(8)}.uint64() != expected)
    throw read_error{"the checksum does not match the data before it"};
  input.take(8);
  if (input.text() != "/") throw read_error{"the mark behind the checksum is missing"};
}

acl_keys read_acls(jute_input& input, data_tree& into) {
  acl_keys keys{{-1, data_tree::open_acl}};
  for (auto count = input.length().value_or(0); count > 0; --count) {
    const auto key = input.int64();
    keys[key] = into.number_of(input.access_list());
  }
  return keys;
}

stored_node read_node(jute_input& input, const acl_keys& keys) {
  const auto data_bytes = input.length();
  jute_input fields{input.take(data_bytes.value_or(0) + node_tail_bytes)};
  stored_node node;
  if (data_bytes) node.data = fields.take(*data_bytes);
  const auto key = keys.find(fields.int64());
  node.acl = key == keys.end() ? data_tree::unknown_acl : key->second;
  node.czxid = {fields.uint64()};
  node.mzxid = {fields.uint64()};
  node.ctime_ms = fields.int64();
  node.mtime_ms = fields.int64();
  node.version = fields.int32();
  node.cversion = fields.int32();
  node.aversion = fields.int32();
  node.owner = fields.uint64();
  node.pzxid = {fields.uint64()};
  return node;
}

/// A zxid with the counter 0 names the start of an epoch, not a transaction.
void note_zxid(snapshot_info& info, zxid seen) {
  if (seen.counter() != 0) info.newest = std::max(info.newest, seen);
}

/// ZooKeeper 3.6 added a section with the digest, and 3.9 one with a zxid. Both are optional.
void read_sections(jute_input& input, snapshot_info& info) {
  if (input.peek(digest_section_bytes).size() == digest_section_bytes) {
    const zxid at{input.uint64()};
    const auto version = input.int32();
    const auto value = input.uint64();
    check_seal(input);
    note_zxid(info, at);
    if (version == digest_version && at != zxid{}) info.digest = {at, value};
  }
  if (!input.at_end()) {
    note_zxid(info, {input.uint64()});
    check_seal(input);
  }
  if (!input.at_end()) throw read_error{"unknown data follows the end of the snapshot"};
}

}  // namespace

snapshot_info read_snapshot(jute_input& input, data_tree& into,
                            const std::function<void()>& on_node) {
  if (jute_input{input.peek(4)}.int32() != snapshot_magic)
    throw read_error{"this is not a ZooKeeper snapshot"};
  input.take(4);
  if (input.int32() != file_version) throw read_error{"the format version is not 2"};
  input.int64();  // The database id is unused.
  for (auto count = input.length().value_or(0); count > 0; --count) {
    const session_id session{input.uint64()};
    into.open_session(session, input.int32());
  }
  const auto keys = read_acls(input, into);
  snapshot_info info;
  for (std::string path{input.text()}; path != "/"; path = input.text()) {
    const auto node = read_node(input, keys);
    into.restore(path, node);
    if (path != config_path) {
      for (const auto seen : {node.czxid, node.mzxid, node.pzxid})
        note_zxid(info, seen);
    }
    on_node();
  }
  check_seal(input);
  read_sections(input, info);
  return info;
}

}  // namespace troupe::offline::zookeeper
