/// Which recipes the members of an ensemble mount, and with which data versions.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include <troupe/base/ids.hpp>

namespace troupe::sdk {

/// A recipe in one member's deployment file.
struct mount_offer {
  std::string type;
  bool ready = false;           ///< The recipe has started. Until then, its versions are 1.
  std::uint32_t supported = 1;  ///< The highest data version on which its plugin can run.
  std::uint32_t offered = 1;    ///< The lower one of `supported` and `max_data_version`.
};

struct member_mounts {
  /// The member is connected, and has sent a complete report on its present link. Otherwise
  /// `mounts` is from its last report, if there is one.
  bool is_current = false;
  std::map<std::string, mount_offer> mounts = {};  ///< By path.
};

/// A recipe in this server's deployment file.
struct own_mount {
  std::string type;
  std::uint32_t supported = 1;
  std::uint32_t stored = 1;  ///< The data version in the tree. It is current on the leader.

  /// The plugin is too old for the data, so it does not run.
  [[nodiscard]] bool is_outdated() const noexcept { return supported < stored; }
};

/// One server's view, in `deployment_info::mounts`. The supervisor fills it from the members'
/// reports. Every function may be called on any thread.
class mount_board {
public:
  using members = std::map<server_id, member_mounts>;

  /// All other voters and observers. Empty on a single server.
  [[nodiscard]] members others() const;
  /// By path.
  [[nodiscard]] std::map<std::string, own_mount> own() const;

  void set_others(members others);
  /// Takes the type at each path. A mount that stays keeps its versions.
  void set_own(const std::map<std::string, std::string>& types);
  void set_versions(const std::string& mount, std::uint32_t supported, std::uint32_t stored);

private:
  mutable std::mutex mutex_;
  members others_;
  std::map<std::string, own_mount> own_;
};

}  // namespace troupe::sdk
