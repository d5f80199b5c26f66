#include "runtime/sdk/typed/timer_store.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk::typed {

std::string store_timer(txn& in, const timer_work& work, wall_time due, std::uint32_t ordinal) {
  auto id = sortable_name(static_cast<std::uint64_t>(std::max<std::int64_t>(due.ms, 0)), 19) + "-" +
            sortable_name(in.id().value, 20) + "-" + sortable_name(ordinal, 5);
  // Each message that a recipe receives has a txn of its own, so ordinals can repeat.
  const auto timers = in.ensure(in.private_root(false) / private_znodes::timers);
  while (in.find(timers / id))
    id += "+";
  in.create(timers / id, work.handler + "\n" + work.key);
  return id;
}

bool remove_timer(txn& in, std::string_view id) {
  return in.remove(in.private_root(false) / private_znodes::timers / id);
}

std::optional<stored_timer> first_timer(txn& in, std::string_view after) {
  const auto timers = in.private_root(false) / private_znodes::timers;
  const auto ids = in.children(timers, 1, after);
  if (ids.empty()) return std::nullopt;
  const auto data = in.find(timers / ids.front()).value_or(tree_view::node_facts{}).data;
  const auto text = data.view();
  const auto line_end = std::min(text.find('\n'), text.size());
  return stored_timer{ids.front(),
                      due_time_of(ids.front()),
                      {std::string{text.substr(0, line_end)},
                       std::string{text.substr(std::min(line_end + 1, text.size()))}}};
}

wall_time due_time_of(std::string_view id) { return {take_number<std::int64_t>(id).value_or(0)}; }

}  // namespace troupe::sdk::typed
