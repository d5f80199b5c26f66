/// A way through all that is below a mount, to where locks are in use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "core/acquire.hpp"

namespace locks {

/// Goes from folder to folder, as far as its accesses to the tree last: a decision over its budget
/// would find nothing. What would take more than is left is passed over.
class lock_walk {
public:
  /// A folder with claims, or with permits that are taken.
  struct line {
    std::string path;
    std::size_t size = 0;  ///< how many nodes are in it
    bool permits = false;
  };

  /// `readable` skips each znode that the reader cannot read, and its subtree.
  enum class scope : std::uint8_t { all, readable };

  /// @param first the mount, or what is to be looked at before all others
  /// @param reader the identities for `scope::readable`; null for an anonymous client
  lock_walk(troupe::tree_view& tree, const mount_rules& rules, const std::string& first,
            std::size_t accesses, scope visits = scope::all, troupe::identities reader = nullptr);

  /// Nothing: that was all, or the accesses are used up.
  std::optional<line> next();
  /// Takes accesses for the caller; false: so many are not left.
  bool affords(std::size_t accesses) noexcept;
  /// Whether nothing was passed over.
  [[nodiscard]] bool complete() const noexcept { return complete_; }

private:
  troupe::tree_view& tree_;
  const mount_rules& rules_;
  const std::string first_;
  const scope scope_;
  const troupe::identities reader_;
  std::deque<std::string> folders_;
  std::size_t left_;
  bool complete_ = true;
};

}  // namespace locks
