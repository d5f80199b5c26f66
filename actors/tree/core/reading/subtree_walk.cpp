#include "actors/tree/core/reading/subtree_walk.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>

namespace troupe::tree {
namespace {

/// Looking up watches hashes the whole path, so a long path counts as several steps.
constexpr std::size_t path_bytes_per_step = 256;

bool is_larger_child(const subtree_usage::child& left, const subtree_usage::child& right) {
  return left.size.bytes != right.size.bytes ? left.size.bytes > right.size.bytes
                                             : left.name < right.name;
}

}  // namespace

subtree_walk::subtree_walk(state& tree, const watch_table& watches, const node& top,
                           std::string path, std::size_t limit)
    : tree_(tree), watches_(watches), top_(&top), limit_(limit), position_(&top),
      path_(std::move(path)) {
  TROUPE_CHECK(!tree_.walk_, "only one subtree is measured at a time");
  TROUPE_CHECK(limit_ > 0, "a walk keeps at least one child");
  tree_.walk_ = this;
}

subtree_walk::~subtree_walk() { tree_.walk_ = nullptr; }

bool subtree_walk::advance(std::size_t steps) {
  for (std::size_t taken = 0; position_ != nullptr && taken < steps; ++taken) {
    if (direction_ == direction::leaving) {
      leave();
    } else {
      taken += path_.size() / path_bytes_per_step;
      enter();
    }
  }
  return position_ == nullptr;
}

subtree_usage subtree_walk::take_result() {
  TROUPE_CHECK(position_ == nullptr, "only a finished walk has a result");
  std::ranges::sort(result_.largest, is_larger_child);
  return std::move(result_);
}

/// An ancestor of the position has a child, so only the position itself can vanish.
void subtree_walk::about_to_change(node& which, bool vanishes) {
  if (vanishes && &which == position_) leave();
}

void subtree_walk::enter() {
  direction_ = direction::leaving;
  if (path_ == access_path) return;
  const auto& nodes = tree_.nodes();
  const subtree_size size{
      1, path_.size() + nodes.data(*position_).size() + std::uint64_t{state::node_bytes},
      watches_.watchers_at(path_)};
  result_.total += size;
  if (position_ != top_) (branch_ ? *branch_ : branch_.emplace()) += size;
  if (const node* const child = nodes.first_child(*position_)) move_to(*child);
}

void subtree_walk::leave() {
  if (position_ == top_) {
    position_ = nullptr;
    return;
  }
  const node* const parent = tree_.nodes().parent(*position_);
  if (parent == top_ && branch_) finish_child();
  path_.resize(std::max<std::size_t>(path_.size() - position_->name().size() - 1, 1));
  if (const node* const sibling = tree_.nodes().next_sibling(*position_)) return move_to(*sibling);
  position_ = parent;
  direction_ = direction::leaving;
}

/// `path_` must be that of the child's parent.
void subtree_walk::move_to(const node& child) {
  if (path_.size() > 1) path_ += '/';
  path_ += child.name();
  position_ = &child;
  direction_ = direction::entering;
}

void subtree_walk::finish_child() {
  auto size = *std::exchange(branch_, std::nullopt);
  auto& largest = result_.largest;
  if (largest.size() < limit_ || size.bytes > largest.front().size.bytes) {
    const auto name = position_->name();
    largest.push_back({std::string{name.substr(0, subtree_usage::max_name_bytes)},
                       name.size() > subtree_usage::max_name_bytes, size});
    std::ranges::push_heap(largest, is_larger_child);
    if (largest.size() <= limit_) return;
    std::ranges::pop_heap(largest, is_larger_child);
    size = largest.back().size;
    largest.pop_back();
  }
  ++result_.other_children;
  result_.others += size;
}

}  // namespace troupe::tree
