/// Encodes an imported tree as the content of a Troupe snapshot.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/blob.hpp>

#include "actors/learner/readers/data_tree.hpp"
#include "actors/learner/readers/znodes.hpp"

namespace troupe::zk_data {

/// The snapshot has no key for session passwords: each member imports by itself, and all must
/// arrive at one digest. The first leader adds the key.
class converted_snapshot {
public:
  /// `tree` is finished or settled, and does not change while this object lives.
  converted_snapshot(const data_tree& tree, zxid at);

  /// Troupe's digest of the tree.
  [[nodiscard]] std::uint64_t digest() const noexcept { return digest_; }
  /// Returns a null blob after the last chunk.
  blob next_chunk();

private:
  void encode(const tree::node& node);

  const data_tree& tree_;
  node_walk walk_;
  std::uint64_t digest_ = 0;
  std::vector<bool> acl_is_encoded_;
  std::string encoded_;
  std::size_t given_ = 0;  ///< The bytes of `encoded_` that chunks have carried.
  bool ended_ = false;     ///< The end record is encoded.
};

}  // namespace troupe::zk_data
