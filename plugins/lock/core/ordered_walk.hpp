/// Visits the locks of a subtree in the order of their paths, so that a list can continue later.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "core/lock_walk.hpp"

namespace locks {

/// Visits a parent before its children, and siblings by name. It reads the children of a large
/// parent in chunks, and skips each znode that the reader cannot read, with its subtree.
class ordered_walk {
public:
  /// The caller may spend so many accesses on each znode of a returned line, and on the line.
  static constexpr std::size_t accesses_per_claim = 4, accesses_per_line = 8;

  /// @param after the `cursor` of an earlier walk of `root`, or empty.
  ordered_walk(troupe::decision_tree& tree, const mount_rules& rules, std::string root,
               const std::string& after, std::size_t accesses, troupe::identities reader);

  /// Returns nothing at the end, or when the accesses are used up.
  std::optional<lock_walk::line> next();
  /// Whether the claims of a line of this size fit a page. If they do not, the caller may spend
  /// only `accesses_per_line` on the line.
  [[nodiscard]] bool fits(std::size_t size) const noexcept {
    return accesses_per_line + accesses_per_claim * size <= max_line_accesses_;
  }
  /// Where another walk can continue: a path that the reader may know. Empty if this walk has
  /// reached the end, or has passed no such path.
  [[nodiscard]] std::string cursor() const { return stopped_ ? last_visited_ : std::string{}; }
  /// Whether the walk has neither stopped early nor returned a line that does not fit.
  [[nodiscard]] bool complete() const noexcept { return !stopped_ && !has_long_line_; }
  [[nodiscard]] std::size_t accesses_left() const noexcept { return left_; }

private:
  struct open_parent {
    std::string path;
    std::string last_name = {};          ///< The chunks up to this name have been read.
    std::deque<std::string> names = {};  ///< Read, and not visited yet.
    bool has_more = true;                ///< Further names may follow `last_name`.
  };

  void resume_behind(const std::string& after);
  std::optional<std::string> next_path();
  std::optional<lock_walk::line> visit(const std::string& path);
  void read_chunk(open_parent& parent);
  [[nodiscard]] bool has_claims(const open_parent& parent) const;
  [[nodiscard]] bool may_enter(const std::string& path);
  /// Takes accesses, or stops the walk if fewer are left.
  bool spend(std::size_t accesses) noexcept;

  troupe::decision_tree& tree_;
  const mount_rules& rules_;
  const std::string root_;
  const troupe::identities reader_;
  const std::size_t max_line_accesses_;  ///< A costlier line would not fit a page of its own.
  std::size_t left_;
  bool root_pending_;
  std::vector<open_parent> parents_;  ///< From the root downwards.
  std::string last_visited_;
  bool stopped_ = false;
  bool has_long_line_ = false;
};

}  // namespace locks
