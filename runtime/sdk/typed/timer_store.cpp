#include "runtime/sdk/typed/timer_store.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::sdk::typed {
namespace {

/// With leading zeros, so that the order of names is the order of numbers.
std::string sortable(std::uint64_t number, std::size_t digits) {
  const auto text = std::to_string(number);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

}  // namespace

std::string store_timer(txn& in, const timer_work& work, wall_time due, std::uint32_t ordinal) {
  auto id = sortable(static_cast<std::uint64_t>(std::max<std::int64_t>(due.ms, 0)), 19) + "-" +
            sortable(in.id().value, 20) + "-" + sortable(ordinal, 5);
  in.create(in.ensure(in.private_root(true) / "timers") / id, work.handler + "\n" + work.key);
  return id;
}

bool remove_timer(txn& in, std::string_view id) {
  return in.remove(in.private_root(false) / "timers" / id);
}

std::optional<stored_timer> first_timer(txn& in) {
  const auto timers = in.private_root(false) / "timers";
  const auto ids = in.children(timers, 1);
  if (ids.empty()) return std::nullopt;
  const auto data = in.find(timers / ids.front()).value_or(tree_view::node_facts{}).data;
  const auto text = data.view();
  const auto line_end = std::min(text.find('\n'), text.size());
  return stored_timer{ids.front(),
                      due_time_of(ids.front()),
                      {std::string{text.substr(0, line_end)},
                       std::string{text.substr(std::min(line_end + 1, text.size()))}}};
}

wall_time due_time_of(std::string_view id) {
  wall_time due{0};
  std::from_chars(id.data(), id.data() + id.size(), due.ms);
  return due;
}

}  // namespace troupe::sdk::typed
