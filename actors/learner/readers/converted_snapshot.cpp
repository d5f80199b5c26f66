#include "actors/learner/readers/converted_snapshot.hpp"

#include <utility>

#include "actors/tree/codec/snapshot_codec.hpp"
#include "actors/tree/codec/snapshot_stream.hpp"
#include "actors/tree/core/state/digest.hpp"

namespace troupe::zk_data {

converted_snapshot::converted_snapshot(const data_tree& tree, zxid at)
    : tree_(tree), walk_(tree.nodes()), acl_is_encoded_(tree.acls().size()) {
  const auto& nodes = tree.nodes();
  tree::codec::append(encoded_, tree::snapshot::header{at, nodes.size()});
  tree::codec::append(encoded_, tree::snapshot::secret{});
  for (const auto& [id, timeout_ms] : tree.sessions()) {
    const milliseconds timeout{timeout_ms};
    tree::codec::append(encoded_, tree::snapshot::session{id, timeout, {}, !tree.is_live()});
    digest_ += tree::session_hash(id, timeout) + tree::imported_session_hash(id);
  }
  if (tree.is_live()) {
    digest_ = tree.troupe_digest();
    return;
  }
  node_walk walk{nodes};
  while (const auto* const node = walk.next())
    digest_ += tree.troupe_hash(walk.path(), *node);
}

void converted_snapshot::encode(const tree::node& node) {
  const auto& nodes = tree_.nodes();
  if (!acl_is_encoded_[node.acl]) {
    acl_is_encoded_[node.acl] = true;
    tree::codec::append(encoded_, tree::snapshot::access_list{node.acl, tree_.acls()[node.acl]});
  }
  const auto number = node.kind() == node_kind::ephemeral
                          ? node.owner().value
                          : static_cast<std::uint64_t>(node.ttl_ms());
  tree::codec::append(encoded_,
                      tree::snapshot::znode{.path = walk_.path(),
                                            .kind = node.kind(),
                                            .owner_or_ttl = number,
                                            .czxid = node.czxid,
                                            .mzxid = node.mzxid,
                                            .pzxid = nodes.pzxid(node),
                                            .ctime_ms = node.ctime_ms,
                                            .mtime_ms = node.mtime_ms,
                                            .version = node.version,
                                            .children_created = nodes.children_created(node),
                                            .aversion = node.aversion,
                                            .acl = node.acl,
                                            .has_data = nodes.has_data(node),
                                            .data = nodes.data(node)});
}

blob converted_snapshot::next_chunk() {
  constexpr auto chunk_bytes = tree::codec::snapshot_chunk_bytes;
  if (encoded_.size() - given_ < chunk_bytes) encoded_.erase(0, std::exchange(given_, 0));
  while (!ended_ && encoded_.size() < chunk_bytes) {
    const auto* const node = walk_.next();
    ended_ = node == nullptr;
    if (node != nullptr)
      encode(*node);
    else
      tree::codec::append(
          encoded_, tree::snapshot::end{tree_.nodes().size(), tree_.sessions().size(), digest_});
  }
  const auto chunk = std::string_view{encoded_}.substr(given_, chunk_bytes);
  given_ += chunk.size();
  return chunk.empty() ? blob{} : blob{chunk};
}

}  // namespace troupe::zk_data
