/// ZooKeeper's view of stored znodes: their order, their owner field and their digest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/membership.hpp>

#include "actors/tree/core/state/node_store.hpp"

namespace troupe::zk_data {

inline constexpr std::int32_t snapshot_magic = 0x5a4b534e;  // "ZKSN"
inline constexpr std::int32_t file_version = 2;
inline constexpr std::int32_t digest_version = 2;

/// The values of `ephemeralOwner` that mark a container and, in the top 24 bits, a TTL znode.
inline constexpr std::uint64_t container_owner = 0x8000'0000'0000'0000;
inline constexpr std::uint64_t ttl_owner = 0xff00'0000'0000'0000;
inline constexpr std::uint64_t ttl_mask = 0xff'ffff'ffff;

/// The `ephemeralOwner` that ZooKeeper stores for a znode.
std::uint64_t stored_owner(const tree::node& node);

/// Visits every znode once, parents first. The store must not change meanwhile.
class node_walk {
public:
  explicit node_walk(const tree::node_store& nodes) : nodes_(nodes), next_(&nodes.root()) {}

  /// Returns null after the last znode.
  const tree::node* next();
  /// The path of the znode that `next` returned.
  [[nodiscard]] std::string_view path() const { return path_.empty() ? "/" : stored_path(); }
  /// As `path`, but empty for the root, as in ZooKeeper's files.
  [[nodiscard]] std::string_view stored_path() const { return path_; }

private:
  const tree::node_store& nodes_;
  const tree::node* next_;
  std::string path_;
  /// The current znode and its ancestors, with the lengths of their paths.
  std::vector<std::pair<const tree::node*, std::size_t>> ancestors_;
};

/// ZooKeeper hashes paths in the JVM's default character set, so a tree has several valid digests.
enum class path_encoding { utf8, ascii, latin1 };
inline constexpr path_encoding path_encodings[] = {path_encoding::utf8, path_encoding::ascii,
                                                   path_encoding::latin1};

/// One znode's share of `zookeeper_digest`.
std::uint32_t node_digest(const tree::node_store& nodes, const tree::node& node,
                          std::string_view path, path_encoding encoding);
/// Version 2 of ZooKeeper's tree digest, which covers paths, data and Stats but not ACLs.
std::uint64_t zookeeper_digest(const tree::node_store& nodes, path_encoding encoding);

}  // namespace troupe::zk_data
