#include "runtime/sdk/leader/restore_mark.hpp"

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk::leader {

std::string restore_mark_path(const std::string& mount) {
  return private_znodes::child(mount, private_znodes::restored);
}

std::optional<unhandled_restore> find_unhandled_restore(tree_view& tree, const std::string& mount) {
  const auto listed = tree.node(restores_path);
  if (!listed) return std::nullopt;
  const auto mark = tree.node(restore_mark_path(mount));
  auto rest = mark ? mark->data.view() : std::string_view{};
  const auto epoch = take_number<std::uint32_t>(rest).value_or(0);
  for (const auto& restore : decode_restores(listed->data.view())) {
    if (restore.epoch > epoch) return unhandled_restore{restore};
    if (restore.epoch == epoch && rest.size() > 1)
      return unhandled_restore{restore, std::string{rest.substr(1)}};
  }
  return std::nullopt;
}

void require_restores_handled(tree_view& tree, const std::string& mount) {
  if (!find_unhandled_restore(tree, mount)) return;
  throw decision_refused{error_code::throttled,
                         formatted("the recipe at {} is still handling a restore; retry", mount)};
}

}  // namespace troupe::sdk::leader
