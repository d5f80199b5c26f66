#include "runtime/sdk/leader/wait_lines.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::sdk::leader {

std::optional<std::uint64_t> wait_lines::head(std::string_view path) const {
  const std::lock_guard lock{mutex_};
  const auto found = lines_.find(path);
  if (found == lines_.end()) return std::nullopt;
  return found->second.calls.begin()->first.id;
}

std::optional<std::uint64_t> wait_lines::take_new_head() {
  if (!has_new_heads_) return std::nullopt;
  const std::lock_guard lock{mutex_};
  const auto id = new_heads_.pop();
  has_new_heads_ = !new_heads_.empty();
  return id;
}

line_place::~line_place() { TROUPE_CHECK(!line_, "a call has left its line when it ends"); }

// ---------------------------------------------------------------- decisions

bool line_place::begin_run() noexcept {
  heads_left_before_run_ = lines_->heads_left_;
  return !is_abandoned_;
}

bool line_place::has_earlier_waiter(std::string_view path) const {
  const std::lock_guard lock{lines_->mutex_};
  const auto found = lines_->lines_.find(path);
  return found != lines_->lines_.end() && found->second.calls.begin()->first < order_;
}

std::uint64_t line_place::amount_ahead(std::string_view path) const {
  const std::lock_guard lock{lines_->mutex_};
  const auto found = lines_->lines_.find(path);
  if (found == lines_->lines_.end() || found->second.calls.begin()->first >= order_) return 0;
  // Apart from the head, the calls that run are mostly new, and so near the end.
  const auto& [calls, total] = found->second;
  auto amount = total;
  for (auto later = calls.rbegin(); later->first >= order_; ++later)
    amount -= later->second->amount_;
  return amount;
}

void line_place::end_run(const std::optional<txn::wait>& wait) {
  const bool waits_in_line = wait && wait->how == wake::one;
  if (!waits_in_line && !has_entered_) return;
  const std::lock_guard lock{lines_->mutex_};
  if (line_ && (!waits_in_line || (*line_)->first != wait->path)) leave();
  if (!waits_in_line || is_closed_) return;
  if (!line_) enter(*wait);
  (*line_)->second.amount += wait->amount - std::exchange(amount_, wait->amount);
  // The handler may have seen a head that the recipe's thread has removed meanwhile.
  was_behind_ = !is_head() || lines_->heads_left_ != heads_left_before_run_;
}

// ---------------------------------------------------------------- the recipe's thread

bool line_place::has_turn() const {
  const std::lock_guard lock{lines_->mutex_};
  return was_behind_ && is_head();
}

void line_place::close() {
  const std::lock_guard lock{lines_->mutex_};
  is_closed_ = true;
  if (line_) leave();
}

// ---------------------------------------------------------------- under the mutex

void line_place::enter(const txn::wait& wait) {
  line_ = lines_->lines_.try_emplace(wait.path).first;
  has_entered_ = true;
  auto& calls = (*line_)->second.calls;
  // From now on, the previous head may miss changes.
  if (!calls.empty() && order_ < calls.begin()->first) calls.begin()->second->was_behind_ = true;
  const bool is_new = calls.emplace(order_, this).second;
  TROUPE_CHECK(is_new, "a call has one place in its line");
}

void line_place::leave() {
  const bool was_head = is_head();
  const auto line = *std::exchange(line_, std::nullopt);
  auto& [calls, total] = line->second;
  calls.erase(order_);
  total -= std::exchange(amount_, 0);
  if (!was_head) return;
  ++lines_->heads_left_;
  if (calls.empty()) {
    TROUPE_CHECK(total == 0, "a line's amount is the sum over its calls");
    lines_->lines_.erase(line);
    return;
  }
  lines_->new_heads_.push(std::uint64_t{calls.begin()->first.id});
  lines_->has_new_heads_ = true;
}

bool line_place::is_head() const { return line_ && (*line_)->second.calls.begin()->second == this; }

}  // namespace troupe::sdk::leader

namespace troupe::sdk {

bool txn::has_earlier_waiter(const znode& node) const {
  return place_ != nullptr && place_->has_earlier_waiter(node.path());
}

std::uint64_t txn::amount_ahead(const znode& node) const {
  return place_ != nullptr ? place_->amount_ahead(node.path()) : 0;
}

}  // namespace troupe::sdk
