#include "actors/learner/readers/znodes.hpp"

#define ZLIB_CONST
#include <zlib.h>

#include "actors/gateway/zookeeper/codec/big_endian.hpp"

namespace troupe::zk_data {
namespace {

/// Java replaces a character that the character set lacks by a question mark.
void append_path(std::string& out, std::string_view path, path_encoding encoding) {
  if (encoding == path_encoding::utf8) {
    out += path;
    return;
  }
  for (std::size_t i = 0; i < path.size(); ++i) {
    const unsigned byte = static_cast<unsigned char>(path[i]);
    if (byte < 0x80)
      out += path[i];
    else if (encoding == path_encoding::latin1 && (byte & 0xfeU) == 0xc2 && i + 1 < path.size())
      out += static_cast<char>(byte << 6U | (static_cast<unsigned char>(path[i + 1]) & 0x3fU));
    else if (byte >= 0xc0)
      out += '?';
  }
}

}  // namespace

std::uint64_t stored_owner(const tree::node& node) {
  if (node.kind() == node_kind::container) return container_owner;
  if (node.kind() == node_kind::ttl) return ttl_owner | static_cast<std::uint64_t>(node.ttl_ms());
  return node.owner().value;
}

const tree::node* node_walk::next() {
  const auto* const node = next_;
  if (node == nullptr) return nullptr;
  next_ = nodes_.next_in_preorder(*node);
  if (const auto* const parent = nodes_.parent(*node)) {
    while (ancestors_.back().first != parent)
      ancestors_.pop_back();
    path_.resize(ancestors_.back().second);
    path_.append(1, '/').append(node->name());
  }
  ancestors_.emplace_back(node, path_.size());
  return node;
}

std::uint32_t node_digest(const tree::node_store& nodes, const tree::node& node,
                          std::string_view path, path_encoding encoding) {
  if (path.starts_with("/zookeeper/")) return 0;
  thread_local std::string bytes;  // One call of zlib is faster than three.
  bytes.clear();
  if (path != "/") append_path(bytes, path, encoding);
  bytes += nodes.data(node);
  const zk::fixed_bytes<60> fields{
      node.czxid.value,  node.mzxid.value, nodes.pzxid(node).value,      node.ctime_ms,
      node.mtime_ms,     node.version,     nodes.children_created(node), node.aversion,
      stored_owner(node)};
  bytes += fields.view();
  return static_cast<std::uint32_t>(
      crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

std::uint64_t zookeeper_digest(const tree::node_store& nodes, path_encoding encoding) {
  std::uint64_t sum = 0;
  node_walk walk{nodes};
  while (const auto* const node = walk.next())
    sum += node_digest(nodes, *node, walk.path(), encoding);
  return sum;
}

}  // namespace troupe::zk_data
