#include <troupe/sdk/mount_board.hpp>

#include <utility>

namespace troupe::sdk {

mount_board::members mount_board::others() const {
  const std::scoped_lock lock{mutex_};
  return others_;
}

std::map<std::string, own_mount> mount_board::own() const {
  const std::scoped_lock lock{mutex_};
  return own_;
}

void mount_board::set_others(members others) {
  const std::scoped_lock lock{mutex_};
  others_ = std::move(others);
}

void mount_board::set_own(const std::map<std::string, std::string>& types) {
  const std::scoped_lock lock{mutex_};
  std::erase_if(own_, [&](const auto& entry) { return !types.contains(entry.first); });
  for (const auto& [mount, type] : types)
    own_[mount].type = type;
}

void mount_board::set_versions(const std::string& mount, std::uint32_t supported,
                               std::uint32_t stored) {
  const std::scoped_lock lock{mutex_};
  const auto found = own_.find(mount);
  if (found == own_.end()) return;  // A reload has removed the recipe.
  found->second.supported = supported;
  found->second.stored = stored;
}

}  // namespace troupe::sdk
