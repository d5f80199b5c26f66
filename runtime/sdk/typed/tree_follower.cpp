#include "runtime/sdk/typed/tree_follower.hpp"

#include <algorithm>
#include <sstream>
#include <stdexcept>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "runtime/sdk/typed/private_znodes.hpp"

namespace troupe::sdk::typed {
namespace {

constexpr std::size_t max_buffered_bytes = std::size_t{32} << 20U;
constexpr std::size_t max_batch_bytes = std::size_t{1} << 20U;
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
  read_ahead();
}

void tree_follower::switched() {
  must_load_ = true;
  if (!busy_) next();
}

void tree_follower::read_ahead() {
  if (!stored_ || reading_ || !must_read_ || buffered_bytes_ > max_buffered_bytes) return;
  reading_ = true;
  must_read_ = false;
  tree_.read(read_through_);
}

void tree_follower::received(role::tree::changes& answer) {
  reading_ = false;
  if (!stored_) return;
  must_read_ = must_read_ || answer.more || answer.overrun;
  read_through_ = answer.overrun ? answer.oldest : answer.through;
  std::erase_if(answer.changes, [&](const auto& one) { return is_at_or_below(one.path, mount_); });
  if (answer.overrun && pages_.size() > 1 && !pages_.back().changes) {
    pages_.back().end = read_through_;
  } else {
    page added{nullptr, read_through_, sizeof(page)};
    for (const auto& one : answer.changes)
      added.bytes += sizeof(change) + one.path.size() + one.data.size();
    answer.changes.shrink_to_fit();
    if (!answer.overrun)
      added.changes = std::make_shared<const std::vector<change>>(std::move(answer.changes));
    buffered_bytes_ += added.bytes;
    pages_.push_back(std::move(added));
  }
  read_ahead();
  if (!busy_) next();
}

void tree_follower::next() {
  busy_ = true;
  if (std::exchange(must_load_, false)) return load();
  if (stored_ && std::exchange(must_store_, false) && position_ != *stored_)
    return advance(step::checkpoint, [to = position_](txn&) { return to; });
  while (!pages_.empty()) {
    const auto& [changes, end, bytes] = pages_.front();
    if (!changes || changes->size() > position_.handled) return handle_page();
    position_ = {std::max(end, position_.after), position_.handled - changes->size()};
    drop_page();
  }
  busy_ = false;
}

void tree_follower::tick() {
  if (!stored_) return;
  must_store_ = true;
  changed();
  const auto running = std::exchange(tick_, actor_.start_timer(tick_period, [this] { tick(); }));
}

void tree_follower::load() {
  const auto found = std::make_shared<std::optional<position>>();
  actor_.decide(
      "read cursor", [found](txn& in) { *found = read_cursor(in); },
      [this, found](error_code error, const std::string&) {
        if (error != error_code::ok) return retry_later();
        if (std::exchange(stored_, *found) != *found) {
          position_ = found->value_or(position{});
          pages_.clear();
          buffered_bytes_ = 0;
          read_through_ = position_.after;
          reading_ = false;  // The next question makes the answer in flight obsolete.
        }
        tree_.watch(stored_.has_value());
        tick();
        next();
      });
}

void tree_follower::drop_page() {
  buffered_bytes_ -= pages_.front().bytes;
  pages_.pop_front();
  read_ahead();
}

void tree_follower::handle_page() {
  const auto& first = pages_.front();
  if (!first.changes) {
    return advance(step::gap,
                   [handlers = handlers_, after = position_.after, end = first.end](txn& in) {
                     handlers->gap_handler(in, after, end);
                     return position{end, 0};
                   });
  }
  // Pages that have piled up share a transaction.
  std::vector<page> batch{first};
  for (std::size_t i = 1, bytes = first.bytes;
       i < pages_.size() && pages_[i].changes && bytes < max_batch_bytes; ++i)
    bytes += batch.emplace_back(pages_[i]).bytes;
  advance(step::changes, [handlers = handlers_, batch, from = position_](txn& in) {
    std::vector<change> all;
    for (const auto& part : batch)
      all.insert(all.end(), part.changes->begin(), part.changes->end());
    const auto count = handlers->tree_handler(in, std::span{all}.subspan(from.handled));
    if (count == 0) throw std::logic_error{"on_tree_changes must handle at least one change"};
    position reached{from.after, from.handled + count};
    for (const auto& part : batch) {
      if (part.changes->size() > reached.handled) break;
      reached = {std::max(part.end, reached.after), reached.handled - part.changes->size()};
    }
    return reached;
  });
}

void tree_follower::advance(step kind, std::function<position(txn&)> body) {
  struct outcome {
    position reached;
    bool stored = false;
  };
  const auto result = std::make_shared<outcome>();
  actor_.decide(
      "tree changes",
      [body = std::move(body), expected = stored_, kind, result](txn& in) {
        if (read_cursor(in) != expected)
          txn::refuse(error_code::bad_version, "the cursor has moved");
        auto& [reached, stored] = *result;
        reached = body(in);
        stored = kind != step::changes || in.has_changes();
        if (!stored) return;
        // Skipping this transaction keeps the follower of an idle tree from writing for ever.
        if (kind == step::checkpoint && reached.handled == 0 &&
            in.id().value == reached.after.value + 1)
          reached.after = in.id();
        in.put(tree_cursor(in),
               std::to_string(reached.after.value) + " " + std::to_string(reached.handled));
      },
      [this, result](error_code error, const std::string&) {
        if (error != error_code::ok) return retry_later();
        position_ = result->reached;
        if (result->stored) stored_ = position_;
        while (!pages_.empty() && pages_.front().end <= position_.after)
          drop_page();
        next();
      });
}

void tree_follower::retry_later() {
  must_load_ = true;
  retry_ = actor_.start_timer(retry_pause, [this] { next(); });
}

}  // namespace troupe::sdk::typed
