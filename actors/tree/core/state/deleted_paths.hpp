/// Knows of most paths that they were never deleted, in constant memory.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <troupe/base/restore_info.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/state/digest.hpp"
#include "actors/tree/core/state/node_store.hpp"

namespace troupe::tree {

/// A Bloom filter with one hash. It is neither replicated nor stored.
class deleted_paths {
public:
  void add(std::string_view path) {
    if (!looks_sequential(path)) filter_.set(place_hash(path) % filter_bits);
  }
  /// A snapshot does not say what was deleted before it.
  void add_all() noexcept { filter_.set(); }

  /// False only if `present` is certainly the first znode at `path`.
  [[nodiscard]] bool may_contain(std::string_view path, const node& present,
                                 const node_store& nodes) const {
    // Some of these znodes show derived data, which change without a new version.
    if (is_at_or_below(path, "/zookeeper")) return true;
    // A client may have seen this version in a history that a restore has discarded.
    if (nodes.find(restores_path) != nullptr) return true;
    if (!looks_sequential(path) && !filter_.test(place_hash(path) % filter_bits)) return false;
    for (const node* at = &present; at != &nodes.root();) {
      at = nodes.parent(*at);
      const std::int64_t built_in = at == &nodes.root() ? 1 : 0;
      if (nodes.children_created(*at) + built_in != nodes.num_children(*at)) return true;
    }
    return false;
  }

private:
  static constexpr std::size_t filter_bits = std::size_t{1} << 16U;

  /// The znodes of locks and queues would soon fill the filter.
  static bool looks_sequential(std::string_view path) noexcept {
    constexpr std::size_t digits = 10;
    return path.size() > digits &&
           path.find_first_not_of("0123456789", path.size() - digits) == std::string_view::npos;
  }

  std::bitset<filter_bits> filter_;
};

}  // namespace troupe::tree
