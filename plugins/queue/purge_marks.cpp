#include "purge_marks.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace queues {
namespace {

constexpr std::array marked_states{state::ready, state::delayed, state::blocked, state::dead};

/// Removes a number and the separator behind it from `text`. Returns false if they are missing.
bool pop_number(std::string_view& text, char separator, std::uint64_t& number) {
  const auto found = troupe::take_number<std::uint64_t>(text);
  if (!found || !text.starts_with(separator)) return false;
  number = *found;
  text.remove_prefix(1);
  return true;
}

}  // namespace

purge_marks::purge_marks(sdk::txn& txn, sdk::znode node) : node_(std::move(node)) {
  const auto found = txn.find(node_);
  if (!found) return;
  auto text = found->data.view();
  for (const auto of : marked_states) {
    auto& read = marks_.at(static_cast<std::size_t>(of));
    // A cut-off in the future would purge new messages.
    if (!pop_number(text, ' ', read.cutoff) || !pop_number(text, '\n', read.remaining) ||
        read.cutoff > txn.id().value) {
      marks_ = {};
      return;
    }
  }
}

bool purge_marks::is_active() const noexcept {
  return std::ranges::any_of(marks_, [](const mark& each) { return each.cutoff != 0; });
}

std::size_t purge_marks::remaining() const noexcept {
  std::size_t sum = 0;
  for (const auto& each : marks_)
    sum += each.remaining;
  return sum;
}

purge_marks::mark& purge_marks::change(state of) {
  TROUPE_CHECK(of != state::in_flight, "a purge keeps the messages in flight");
  is_changed_ = true;
  return marks_.at(static_cast<std::size_t>(of));
}

void purge_marks::begin(state of, std::uint64_t cutoff, std::size_t messages) {
  change(of) = {cutoff, messages};
}

void purge_marks::note_deleted(state of) {
  if (remaining(of) > 0) --change(of).remaining;
}

void purge_marks::end(state of, std::uint64_t cleaned) {
  if (cutoff(of) != 0 && cutoff(of) <= cleaned) change(of) = {};
}

void purge_marks::save(sdk::txn& txn) {
  if (!std::exchange(is_changed_, false)) return;
  if (!is_active()) {
    if (txn.find(node_)) txn.remove_some(node_);
    return;
  }
  std::string text;
  for (const auto of : marked_states)
    text += troupe::formatted("{} {}\n", cutoff(of), remaining(of));
  txn.put(node_, text);
}

}  // namespace queues
