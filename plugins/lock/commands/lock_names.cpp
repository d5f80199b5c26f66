#include "commands/lock_names.hpp"

#include <troupe/base/znode_path.hpp>
#include <troupe/commands/workplace.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::cli {

result<lock_address> resolve_lock(const std::string& name, const std::string& chosen,
                                  const std::vector<std::string>& mounts) {
  if (name.empty()) return failure{"the name of the lock is empty; write one such as backup"};
  if (name.starts_with('/')) {
    if (!chosen.empty()) return lock_address{chosen, name};
    for (const auto& mount : mounts)
      if (is_at_or_below(name, mount)) return lock_address{mount, name};
    if (mounts.empty()) return lock_address{name.substr(0, name.find('/', 1)), name};
    return failure{config::quoted(name) + " is not below a lock mount; the server has " +
                   config::all_of(mounts) + ". Write the path as MOUNT/NAME"};
  }
  if (!chosen.empty()) return lock_address{chosen, child_path(chosen, name)};
  if (mounts.size() == 1) return lock_address{mounts.front(), child_path(mounts.front(), name)};
  const auto reason =
      mounts.empty() ? "the server reports no mount of recipe.lock; add one to its deployment file"
                     : "the server has the lock mounts " + config::all_of(mounts) +
                           "; write the whole path, as MOUNT/NAME";
  return failure{config::quoted(name) + " is not the path of a lock, and " + reason +
                 ", or name the mount with --mount"};
}

}  // namespace troupe::cli
