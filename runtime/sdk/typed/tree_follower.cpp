#include "runtime/sdk/typed/tree_follower.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "runtime/sdk/typed/private_znodes.hpp"

namespace troupe::sdk::typed {
namespace {

constexpr std::size_t max_chunk = 256;
/// Sessions and ACLs change without a watch event, so the follower also reads at every tick.
constexpr milliseconds tick_period{250};

}  // namespace

tree_follower::tree_follower(decider& actor, std::shared_ptr<const recipe::handlers> handlers,
                             std::string mount, tree_port tree)
    : actor_(actor), handlers_(std::move(handlers)), mount_(std::move(mount)),
      tree_(std::move(tree)), chunk_(max_chunk) {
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
    if (page_) return handle_chunk();
    if (std::exchange(must_store_, false) && position_ != *stored_)
      return advance([](txn&) {}, position_, true);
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
    return advance([handlers = handlers_, after = position_.after,
                    through = page.oldest](txn& in) { handlers->gap_handler(in, after, through); },
                   {page.oldest, 0}, true);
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

void tree_follower::handle_chunk() {
  const auto first = position_.handled, count = std::min(chunk_, page_->size() - first);
  const auto to = first + count == page_->size() ? position{page_end_, 0}
                                                 : position{position_.after, first + count};
  advance([handlers = handlers_, page = page_, first,
           count](txn& in) { handlers->tree_handler(in, std::span{*page}.subspan(first, count)); },
          to, false);
}

void tree_follower::advance(decider::work body, position to, bool store) {
  const auto written = std::make_shared<std::optional<position>>();
  actor_.decide(
      "tree changes",
      [body = std::move(body), expected = stored_, to, store, written](txn& in) {
        written->reset();
        if (read_cursor(in) != expected)
          txn::refuse(error_code::bad_version, "the cursor has moved");
        body(in);
        if (!store && !in.has_changes()) return;
        // Skipping this transaction keeps the follower of an idle tree from writing for ever.
        const bool is_next = to.handled == 0 && in.id().value == to.after.value + 1;
        const auto& now = written->emplace(is_next ? position{in.id(), 0} : to);
        in.put(tree_cursor(in),
               std::to_string(now.after.value) + " " + std::to_string(now.handled));
      },
      [this, to, written](error_code error, const std::string&) {
        if (error != error_code::ok) return retry_later();
        chunk_ = std::min(chunk_ + 1, max_chunk);
        if (*written) stored_ = *written;
        position_ = written->value_or(to);
        if (position_.handled == 0) page_.reset();
        next();
      });
}

void tree_follower::retry_later() {
  must_load_ = true;
  chunk_ = std::max<std::size_t>(chunk_ / 4, 1);
  retry_ = actor_.start_timer(chunk_ > 1 ? milliseconds{1} : retry_pause, [this] { next(); });
}

}  // namespace troupe::sdk::typed
