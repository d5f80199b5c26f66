#include "actors/tree/core/state/largest_subtree.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <unordered_map>

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

std::string largest_subtree(const node_store& nodes) {
  constexpr std::size_t sample_size = 4096;
  constexpr std::size_t max_steps = 16 * sample_size;  // Paths can be very deep.
  std::unordered_map<const node*, std::uint64_t> subtree_bytes;
  std::uint64_t total = 0;
  std::size_t steps = 0;
  for (const node* const sampled : nodes.sample(sample_size)) {
    if (steps >= max_steps) break;
    const std::uint64_t bytes =
        nodes.data(*sampled).size() + sampled->name().size() + std::uint64_t{state::node_bytes};
    total += bytes;
    for (const node* at = sampled; at != &nodes.root(); at = nodes.parent(*at), ++steps)
      subtree_bytes[at] += bytes;
  }
  // All subtrees with more than half rank equal in size, so the deepest of them wins.
  const auto rank = [&](const auto& entry) {
    return std::tuple{std::min(entry.second, total / 2 + 1), ~nodes.num_descendants(*entry.first),
                      entry.first->czxid.value, entry.first->name()};
  };
  const auto largest = std::ranges::max_element(subtree_bytes, {}, rank);
  return largest == subtree_bytes.end() ? std::string{} : nodes.path_of(*largest->first);
}

}  // namespace troupe::tree
