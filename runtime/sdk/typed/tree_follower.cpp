#include "runtime/sdk/typed/tree_follower.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "runtime/base/internal/classic_stream.hpp"
#include "runtime/sdk/typed/private_znodes.hpp"

namespace troupe::sdk::typed {
namespace {

constexpr std::size_t max_buffered_bytes = std::size_t{32} << 20U;
constexpr std::size_t max_batch_bytes = std::size_t{1} << 20U;
/// Sessions and ACLs change without a watch event, so the follower also reads at every tick.
constexpr milliseconds tick_period{250};
/// The quarantine judges the recipe's three functions as one handler.
constexpr const char* hook_name = "tree changes";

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
  internal::text_input{std::string{found->data.view()}} >> stored.after.value >> stored.handled >>
      stored.index;
  return stored;
}

zxid tree_follower::read_subscription(txn& in) {
  const auto found = in.find(tree_subscription(in));
  return found ? found->stat.mzxid : zxid{};
}

std::size_t tree_follower::position::passed(const std::vector<change>& changes) const {
  if (is_count_only()) return std::min(handled, changes.size());
  const auto first = std::ranges::partition_point(changes, [&](const change& one) {
    return one.zxid <= after || (one.zxid.value == after.value + 1 && one.index < index);
  });
  return static_cast<std::size_t>(first - changes.begin());
}

tree_follower::position tree_follower::position::behind(const std::vector<change>& changes,
                                                        std::size_t count, zxid end) {
  if (count >= changes.size()) return {end};
  position reached{{changes[count].zxid.value - 1}};
  for (auto i = count; i > 0 && changes[i - 1].zxid == changes[count].zxid; --i)
    ++reached.handled;
  if (reached.handled != 0) reached.index = changes[count - 1].index + 1;
  return reached;
}

tree_follower::paths tree_follower::paths_to_read() const {
  if (reads_all_) return {"/"};
  // The mount's own changes are ignored, so reading them only advances the position.
  return subtrees_.empty() ? paths{mount_} : subtrees_;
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
  tree_.read(paths_to_read(), read_through_);
}

void tree_follower::received(role::tree::changes& answer) {
  reading_ = false;
  if (!stored_) return;
  must_read_ = must_read_ || answer.more || answer.overrun;
  if (answer.overrun) read_through_ = answer.oldest;
  note_losses(answer);
  read_through_ = std::max(read_through_, answer.through);
  std::erase_if(answer.changes, [&](const auto& one) { return is_at_or_below(one.path, mount_); });
  if (!answer.overrun) {
    page added{nullptr, read_through_, sizeof(page)};
    for (const auto& one : answer.changes)
      added.bytes += sizeof(change) + one.path.size() + one.data.size();
    answer.changes.shrink_to_fit();
    added.changes = std::make_shared<const std::vector<change>>(std::move(answer.changes));
    buffered_bytes_ += added.bytes;
    pages_.push_back(std::move(added));
  }
  read_ahead();
  if (!busy_) next();
}

void tree_follower::note_losses(const role::tree::changes& answer) {
  using loss = role::tree::lost_changes;
  for (const auto& [prefix, through] : answer.lost) {
    for (const auto& subtree : subtrees_) {
      if ((!reads_all_ && subtree != prefix) || reported_[subtree] >= through) continue;
      reported_[subtree] = through;
      // Consecutive gaps become one, unless the handler already runs for the last of them.
      if (pages_.empty() || pages_.back().changes || (pages_.size() == 1 && reporting_gap_))
        pages_.emplace_back();
      auto& gap = pages_.back();
      gap.end = read_through_;
      std::erase_if(gap.lost, [&](const loss& earlier) { return earlier.prefix == subtree; });
      gap.lost.push_back({subtree, through});
    }
  }
}

void tree_follower::next() {
  busy_ = true;
  if (std::exchange(must_load_, false) || (reads_all_ && !position_.is_count_only())) return load();
  if (stored_ && std::exchange(must_store_, false) && position_ != *stored_)
    return advance(step::checkpoint, [to = position_](txn&) { return to; });
  while (!pages_.empty()) {
    const auto& first = pages_.front();
    if (!first.changes || position_.passed(*first.changes) < first.changes->size())
      return handle_page();
    if (first.end > position_.after)
      position_ = {first.end,
                   position_.is_count_only() ? position_.handled - first.changes->size() : 0};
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
  struct stored_state {
    std::optional<position> cursor;
    zxid subscription;
    paths subtrees;
  };
  const auto found = std::make_shared<stored_state>();
  actor_.decide(
      hook_name,
      [found, handlers = handlers_](txn& in) {
        *found = {read_cursor(in), read_subscription(in), handlers->subtrees(in)};
      },
      [this, found](error_code error, const std::string&) {
        if (error != error_code::ok) return retry_later();
        loaded(found->cursor, found->subscription, std::move(found->subtrees));
      });
}

void tree_follower::loaded(std::optional<position> cursor, zxid subscription, paths subtrees) {
  const auto read_before = paths_to_read();
  const bool moved = std::exchange(stored_, cursor) != cursor;
  const bool rewinds = std::exchange(subscription_, subscription) != subscription;
  // The position may have passed changes of a subtree that was added meanwhile.
  if (moved || !cursor)
    position_ = cursor.value_or(position{});
  else if (rewinds && position_.after >= subscription)
    position_ = cursor->after >= subscription ? *cursor : position{subscription};
  subtrees_ = std::move(subtrees);
  reads_all_ = position_.is_count_only();
  if (moved || rewinds || paths_to_read() != read_before) {
    pages_.clear();
    reported_.clear();
    buffered_bytes_ = 0;
    read_through_ = position_.after;
    reading_ = false;  // The next question makes the answer in flight obsolete.
  }
  tree_.watch(stored_ ? paths_to_read() : paths{});
  tick();
  next();
}

void tree_follower::drop_page() {
  buffered_bytes_ -= pages_.front().bytes;
  pages_.pop_front();
  read_ahead();
}

void tree_follower::handle_page() {
  const auto& first = pages_.front();
  if (!first.changes) {
    reporting_gap_ = true;
    return advance(step::gap, [handlers = handlers_, from = position_, gap = first](txn& in) {
      handlers->gap_handler(in, from.after, gap.lost);
      return gap.end > from.after ? position{gap.end} : from;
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
    const auto passed = from.passed(all);
    const auto count = handlers->tree_handler(in, std::span{all}.subspan(passed));
    if (count == 0) throw std::logic_error{"on_tree_changes must handle at least one change"};
    return position::behind(all, passed + count, batch.back().end);
  });
}

void tree_follower::advance(step kind, std::function<position(txn&)> body) {
  struct outcome {
    position reached;
    bool stored = false;
  };
  const auto result = std::make_shared<outcome>();
  actor_.decide(
      hook_name,
      [body = std::move(body), expected = stored_, version = subscription_, kind, result](txn& in) {
        if (read_cursor(in) != expected || read_subscription(in) != version)
          txn::refuse(error_code::bad_version,
                      "the stored position in the tree's changes has moved");
        auto& [reached, stored] = *result;
        reached = body(in);
        stored = kind != step::changes || in.has_changes();
        if (!stored) return;
        // Skipping this transaction keeps the follower of an idle tree from writing for ever.
        if (kind == step::checkpoint && reached.handled == 0 &&
            in.id().value == reached.after.value + 1)
          reached.after = in.id();
        in.put(tree_cursor(in),
               formatted("{} {}{}", reached.after.value, reached.handled,
                         reached.index != 0 ? formatted(" {}", reached.index) : ""));
      },
      [this, kind, result](error_code error, const std::string&) {
        reporting_gap_ = false;
        if (error != error_code::ok) return retry_later();
        position_ = result->reached;
        if (result->stored) stored_ = position_;
        if (kind == step::gap) drop_page();
        next();
      });
}

void tree_follower::retry_later() {
  must_load_ = true;
  retry_ = actor_.start_timer(retry_pause, [this] { next(); });
}

}  // namespace troupe::sdk::typed
