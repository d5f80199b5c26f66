/// Measures a subtree in slices, while the tree goes on changing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <troupe/base/subtree_usage.hpp>

#include "actors/tree/core/reading/watch_table.hpp"
#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// A depth-first walk that keeps one position and the `limit` largest children, whatever the shape
/// of the tree. It counts each znode that exists from its start to its end exactly once, because
/// new children come before all others, and only leaves are deleted. It skips `access_path`.
///
/// A state has at most one walk, which must be destroyed before the state is cleared.
class subtree_walk final : private change_observer {
public:
  /// @param top is the znode at `path`.
  subtree_walk(state& tree, const watch_table& watches, const node& top, std::string path,
               std::size_t limit);
  ~subtree_walk() override;
  subtree_walk(const subtree_walk&) = delete;
  subtree_walk& operator=(const subtree_walk&) = delete;

  /// Takes about `steps` steps, of which a usual znode needs two. Returns true at the walk's end.
  bool advance(std::size_t steps);
  /// @pre `advance` has returned true.
  [[nodiscard]] subtree_usage take_result();

private:
  enum class direction : std::uint8_t {
    entering,  ///< The znode at the position is not counted yet.
    leaving,   ///< The znode at the position and its subtree are counted.
  };

  void about_to_change(node& which, bool vanishes) override;
  void enter();
  void leave();
  void move_to(const node& child);
  void finish_child();

  state& tree_;
  const watch_table& watches_;
  const node* const top_;
  const std::size_t limit_;
  const node* position_;  ///< Null at the end.
  direction direction_ = direction::entering;
  std::string path_;                    ///< Of `position_`.
  std::optional<subtree_size> branch_;  ///< Of the child of `top_` that the walk is in.
  subtree_usage result_;                ///< `largest` is a heap with the smallest child first.
};

}  // namespace troupe::tree
