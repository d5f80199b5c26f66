/// Gives a recipe's `on_tree_changes` handler every change of its subtrees exactly once.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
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
  using paths = std::set<std::string>;
  struct tree_port {
    /// Asks for the changes behind a zxid. The answer must come to `received`.
    std::function<void(const paths& subtrees, zxid after)> read;
    /// Has `changed` called for every change of these subtrees.
    std::function<void(const paths& subtrees)> watch;
  };

  tree_follower(decider& actor, std::shared_ptr<const recipe::handlers> handlers, std::string mount,
                tree_port tree);

  void changed();
  /// The cursor's znode was created or deleted, or the recipe's subtrees have changed.
  void switched();
  void received(role::tree::changes& answer);

private:
  struct position {
    zxid after;
    /// The number of handled changes behind `after`. A cursor of release 0.2.0 has no `index`.
    std::size_t handled = 0;
    /// The changes of the next transaction that have a lower `change::index` are handled.
    std::uint32_t index = 0;

    [[nodiscard]] bool is_count_only() const noexcept { return handled != 0 && index == 0; }
    /// Returns how many of `changes`, which are whole transactions, lie before this position.
    [[nodiscard]] std::size_t passed(const std::vector<change>& changes) const;
    /// Returns the position behind the first `count` of `changes`, which reach up to `end`.
    static position behind(const std::vector<change>& changes, std::size_t count, zxid end);
    bool operator==(const position&) const = default;
  };
  static std::optional<position> read_cursor(txn& in);
  /// Returns the last transaction that may have changed the recipe's subtrees.
  static zxid read_subscription(txn& in);

  struct page {
    std::shared_ptr<const std::vector<change>> changes;  ///< Null if the window has lost them.
    zxid end;
    std::size_t bytes = 0;
    std::vector<role::tree::lost_changes> lost = {};  ///< Only without `changes`.
  };

  void read_ahead();
  void tick();
  void next();
  void load();
  void loaded(std::optional<position> cursor, zxid subscription, paths subtrees);
  [[nodiscard]] paths paths_to_read() const;
  void note_losses(const role::tree::changes& answer);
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
  zxid subscription_;
  paths subtrees_;          ///< What the recipe wants, as of `subscription_`.
  bool reads_all_ = false;  ///< The follower reads the whole tree, because `position_` is a count.
  std::map<std::string, zxid> reported_;  ///< The end of each subtree's newest gap.
  std::deque<page> pages_;                ///< The first one begins behind `position_.after`.
  std::size_t buffered_bytes_ = 0;
  zxid read_through_;  ///< The end of the last page.
  bool reading_ = false;
  bool busy_ = false;           ///< A transaction is in flight, or waits for its retry.
  bool must_load_ = true;       ///< `stored_` may be out of date.
  bool must_read_ = false;      ///< There may be changes behind `read_through_`.
  bool reporting_gap_ = false;  ///< The transaction in flight reports the first page.
  bool must_store_ = false;
  timer tick_, retry_;
};

}  // namespace troupe::sdk::typed
