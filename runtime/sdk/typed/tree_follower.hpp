/// Gives a recipe's `on_tree_changes` handler every change outside its mount exactly once.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/typed/decider.hpp"

namespace troupe::sdk::typed {

/// Reads pages from the tree's change window. Each run of the handler that changes something also
/// stores the position in the znode `.sdk/cursor`, where the next leader continues. Otherwise the
/// position is stored from time to time, so that it stays inside the window. Exists for one term as
/// leader, and has one transaction in flight at a time. It reads ahead meanwhile, because a burst
/// and the handler's own writes can push unread changes out of the window.
class tree_follower {
public:
  struct tree_port {
    /// Asks for the changes behind a zxid. The answer must come to `received`.
    std::function<void(zxid after)> read;
    /// Whether `changed` is to be called for every change of the tree.
    std::function<void(bool wanted)> watch;
  };

  tree_follower(decider& actor, std::shared_ptr<const recipe::handlers> handlers, std::string mount,
                tree_port tree);

  void changed();
  /// The cursor's znode was created or deleted.
  void switched();
  void received(role::tree::changes& answer);

private:
  /// Every member finds the same changes behind a zxid, so a count identifies a place among them.
  struct position {
    zxid after;
    std::size_t handled = 0;  ///< Changes behind `after`.
    bool operator==(const position&) const = default;
  };
  static std::optional<position> read_cursor(txn& in);

  struct page {
    std::shared_ptr<const std::vector<change>> changes;  ///< Null if the window has lost them.
    zxid end;
    std::size_t bytes = 0;
  };

  void read_ahead();
  void tick();
  void next();
  void load();
  void handle_page();
  void drop_page();
  enum class step : std::uint8_t { changes, gap, checkpoint };
  /// Runs `body`, and moves to the position that it returns. For `changes`, the cursor is written
  /// only if `body` changes something.
  void advance(step kind, std::function<position(txn&)> body);
  void retry_later();

  decider& actor_;
  const std::shared_ptr<const recipe::handlers> handlers_;
  const std::string mount_;
  const tree_port tree_;
  std::optional<position> stored_;  ///< What the cursor holds. Unset if the recipe does not follow.
  position position_;               ///< At or ahead of `stored_`.
  std::deque<page> pages_;          ///< The first one begins behind `position_.after`.
  std::size_t buffered_bytes_ = 0;
  zxid read_through_;  ///< The end of the last page.
  bool reading_ = false;
  bool busy_ = false;       ///< A transaction is in flight, or waits for its retry.
  bool must_load_ = true;   ///< `stored_` may be out of date.
  bool must_read_ = false;  ///< There may be changes behind `read_through_`.
  bool must_store_ = false;
  timer tick_, retry_;
};

}  // namespace troupe::sdk::typed
