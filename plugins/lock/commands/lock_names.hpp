/// Resolves the name of a lock on the command line to its mount and its path.
#pragma once

#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/client/find_mount.hpp>

namespace troupe::cli {

struct lock_address {
  std::string mount;
  std::string path;
};

/// Returns the mount that `--mount` names by its path or its component, else the default one.
result<std::string> lock_mount(const std::string& chosen,
                               const std::vector<client::mount>& configured);

/// @param name an absolute path, or a name below the mount.
/// @param chosen the value of `--mount`; may be empty.
/// @param configured the server's recipes.
result<lock_address> resolve_lock(const std::string& name, const std::string& chosen,
                                  const std::vector<client::mount>& configured);

}  // namespace troupe::cli
