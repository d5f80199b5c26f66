#include "commands/lock_names.hpp"

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/workplace.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::cli {

result<std::string> lock_mount(const std::string& chosen,
                               const std::vector<client::mount>& configured) try {
  // The server judges a path, because a recipe of another type may serve locks.
  if (chosen.starts_with('/')) return chosen;
  return choose_mount(configured, {"locks", "recipe.lock"}, chosen);
} catch (const recipe_refusal& refusal) {
  return failure{refusal.what()};
} catch (const usage_error& mistake) {
  return failure{mistake.what()};
}

result<lock_address> resolve_lock(const std::string& name, const std::string& chosen,
                                  const std::vector<client::mount>& configured) {
  if (name.empty()) return failure{"the name of the lock is empty; write one such as backup"};
  const bool is_path = name.starts_with('/');
  const auto mounts = mounts_of_type(configured, "recipe.lock");
  if (is_path && chosen.empty() && !mounts.empty()) {
    for (const auto& mount : mounts)
      if (is_at_or_below(name, mount)) return lock_address{mount, name};
    return failure{
        formatted("{} is not below a lock mount; the server has {}. Write the path as MOUNT/NAME",
                  config::quoted(name), config::all_of(mounts))};
  }
  const auto mount = lock_mount(chosen, configured);
  if (!mount) return mount.error();
  return lock_address{*mount, is_path ? name : child_path(*mount, name)};
}

}  // namespace troupe::cli
