#include "core/subtrees.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/holding.hpp"

namespace locks {

troupe::result<guarded_subtree> parse_subtree(std::string_view mount, std::string_view text) {
  using troupe::failure;
  const auto sign = text.rfind("=" + std::string{mount} + "/");
  if (sign == std::string_view::npos)
    return failure{troupe::formatted("\"{}\" names no lock below {}", text, mount)};
  guarded_subtree what{std::string{text.substr(0, sign)}, std::string{text.substr(sign + 1)}};
  if (!troupe::is_valid_path(what.lock))
    return failure{troupe::formatted("\"{}\" is not the path of a lock", what.lock)};
  if (!troupe::is_valid_path(what.path) || what.path == "/" ||
      troupe::is_at_or_below(what.path, "/zookeeper"))
    return failure{
        troupe::formatted("\"{}\" is not the path of a subtree that a lock can guard", what.path)};
  if (troupe::is_at_or_below(what.path, mount) || troupe::is_at_or_below(mount, what.path))
    return failure{troupe::formatted(
        "{} overlaps the lock mount {}, but a guarded subtree must be separate from it", what.path,
        mount)};
  return what;
}

std::optional<std::string> fence_off(troupe::tree_view& tree, const mount_rules& rules,
                                     const guarded_subtree& what,
                                     const troupe::mount_guard::write& write) {
  if (!troupe::is_at_or_below(write.path, what.path)) return std::nullopt;
  const auto has = sole_holder(tree, rules, what.lock);
  if (has && has->session == write.session) return std::nullopt;
  const auto names_it = [&](const troupe::guard_op& one) { return one.token == has->token; };
  if (has && write.passed != nullptr &&
      std::any_of(write.passed->begin(), write.passed->end(), names_it))
    return std::nullopt;
  return troupe::formatted(
      "{} is guarded by the lock {}, which {}: acquire the lock, then write in the same session, "
      "or in a multi that starts with a `guard` for its token",
      what.path, what.lock,
      has ? troupe::formatted("session {} holds with the token {}", to_string(has->session),
                              has->token.value)
          : std::string{"has no exclusive holder"});
}

}  // namespace locks
