#include "runtime/sdk/typed/tree_follower.hpp"

#include <sstream>
#include <stdexcept>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "runtime/sdk/typed/private_znodes.hpp"

namespace troupe::sdk::typed {
namespace {

/// Sessions and ACLs change without a watch event, so the follower also reads at every tick.
constexpr milliseconds tick_period{250};

}  // namespace

tree_follower::tree_follower(decider& actor, std::shared_ptr<const recipe::handlers> handlers,
                             std::string mount, tree_port tree)
    : actor_(actor), handlers_(std::move(handlers)), mount_(std::move(mount)),
      tree_(std::move(tree)) {
  next();
}

std::optional<tree_follower::position> tree_follower::read_cursor(txn& in) {
  const auto found = in.find(tree_cursor(in));
  if (!found) return std::nullopt;
  position stored;
  std::istringstream{std::string{found->data.view()}} >> stored.after.value >> stored.handled;
  return stored;
}

void tree_follower::changed() {
  must_read_ = true;
  if (!busy_) next();
}

void tree_follower::switched() {
  must_load_ = true;
  if (!busy_) next();
}

void tree_follower::next() {
  busy_ = true;
  if (std::exchange(must_load_, false)) return load();
  if (stored_) {
    if (page_) return handle_page();
    if (std::exchange(must_store_, false) && position_ != *stored_)
      return advance([to = position_](txn&) { return to; }, true);
    if (!tick_) {
      tick_ = actor_.start_timer(tick_period, [this] {
        const auto running = std::move(tick_);
        must_store_ = true;
        changed();
      });
    }
    if (std::exchange(must_read_, false)) return tree_.read(position_.after);
  }
  busy_ = false;
}

void tree_follower::load() {
  const auto found = std::make_shared<std::optional<position>>();
  actor_.decide(
      "read cursor", [found](txn& in) { *found = read_cursor(in); },
      [this, found](error_code error, const std::string&) {
        if (error != error_code::ok) return retry_later();
        if (std::exchange(stored_, *found) != *found) {
          position_ = found->value_or(position{});
          page_.reset();
        }
        tree_.watch(stored_.has_value());
        must_read_ = true;
        next();
      });
}

void tree_follower::received(role::tree::changes& page) {
  must_read_ = must_read_ || page.more || page.overrun;
  if (page.overrun) {
    return advance(
        [handlers = handlers_, after = position_.after, through = page.oldest](txn& in) {
          handlers->gap_handler(in, after, through);
          return position{through, 0};
        },
        true);
  }
  std::erase_if(page.changes, [&](const auto& one) { return is_at_or_below(one.path, mount_); });
  if (page.changes.size() <= position_.handled) {
    position_ = {page.through, position_.handled - page.changes.size()};
  } else {
    page_ = std::make_shared<const std::vector<change>>(std::move(page.changes));
    page_end_ = page.through;
  }
  next();
}

void tree_follower::handle_page() {
  advance(
      [handlers = handlers_, page = page_, from = position_, end = page_end_](txn& in) {
        const auto count = handlers->tree_handler(in, std::span{*page}.subspan(from.handled));
        if (count == 0) throw std::logic_error{"on_tree_changes must handle at least one change"};
        const auto handled = from.handled + count;
        return handled >= page->size() ? position{end, 0} : position{from.after, handled};
      },
      false);
}

void tree_follower::advance(std::function<position(txn&)> body, bool store) {
  struct outcome {
    position reached;
    bool stored = false;
  };
  const auto result = std::make_shared<outcome>();
  actor_.decide(
      "tree changes",
      [body = std::move(body), expected = stored_, store, result](txn& in) {
        if (read_cursor(in) != expected)
          txn::refuse(error_code::bad_version, "the cursor has moved");
        auto& [reached, stored] = *result;
        reached = body(in);
        stored = store || in.has_changes();
        if (!stored) return;
        // Skipping this transaction keeps the follower of an idle tree from writing for ever.
        if (reached.handled == 0 && in.id().value == reached.after.value + 1)
          reached.after = in.id();
        in.put(tree_cursor(in),
               std::to_string(reached.after.value) + " " + std::to_string(reached.handled));
      },
      [this, result](error_code error, const std::string&) {
        if (error != error_code::ok) return retry_later();
        position_ = result->reached;
        if (result->stored) stored_ = position_;
        if (position_.handled == 0) page_.reset();
        next();
      });
}

void tree_follower::retry_later() {
  must_load_ = true;
  retry_ = actor_.start_timer(retry_pause, [this] { next(); });
}

}  // namespace troupe::sdk::typed
