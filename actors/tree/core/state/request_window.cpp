#include "actors/tree/core/state/request_window.hpp"

#include <string>
#include <variant>

namespace troupe::tree {
namespace {

constexpr std::size_t weight_of_result = 128;

std::size_t path_in(const txn_change& change) noexcept {
  if (const auto* made = std::get_if<change::create_node>(&change)) return made->path.size();
  if (const auto* seen = std::get_if<change::checked>(&change)) return seen->path.size();
  return 0;
}

}  // namespace

std::size_t weight_of(const txn& decided) {
  std::size_t weight = results_of(decided) * weight_of_result;
  for (const auto& change : decided.changes)
    weight += path_in(change);
  return weight;
}

const remembered_request* request_window::find(std::uint64_t id) const noexcept {
  for (auto one = requests_.rbegin(); one != requests_.rend(); ++one)
    if (one->id == id) return &*one;
  return nullptr;
}

}  // namespace troupe::tree
