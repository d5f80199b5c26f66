/// The recipes' mounts on this server, and the memory that their znodes take.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/decision.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::tree {

/// Derived from the deployment and the tree, and not replicated. Mounts do not overlap.
class mount_table {
public:
  struct mount {
    std::size_t index = 0;  ///< In `all()`. Neither it nor the entry's address ever changes.
    std::string path;
    mount_limits limits = {};
    std::int64_t bytes = 0;  ///< Counted as in `state::size_bytes`, but without ACLs.
    bool removed = false;    ///< Then it contains no path, and has no bytes and no limits.
  };

  /// One of the `object_parts` of a mount. `top` points into the path that was looked up.
  struct part {
    const mount* in = nullptr;
    const object_parts* kind = nullptr;
    std::string_view top = {};

    explicit operator bool() const noexcept { return kind != nullptr; }
    /// The path that the part belongs to. `data` is that of `top`.
    [[nodiscard]] std::string object(std::string_view data) const {
      const auto name = kind->named_by_data ? data.substr(data.rfind('\n') + 1) : base_name(top);
      std::string path;
      path.reserve(in->path.size() + kind->objects.size() + name.size() + 2);
      path.append(in->path).append(kind->objects.empty() ? "" : "/").append(kind->objects);
      path.append("/").append(name);
      if (kind->slash != '/')
        std::replace(path.end() - std::ssize(name), path.end(), kind->slash, '/');
      return path;
    }
  };

  /// Adds the mount, or replaces its limits. `measure()` returns the bytes of a new mount.
  template <class Measure>
  void set(const std::string& path, mount_limits limits, Measure measure) {
    const auto known = std::ranges::find(mounts_, path, &mount::path);
    if (known != mounts_.end()) {
      known->limits = limits;
      if (std::exchange(known->removed, false)) known->bytes = measure();
      return;
    }
    if (mounts_.empty()) common_prefix_ = path;
    common_prefix_.erase(std::ranges::mismatch(common_prefix_, path).in1, common_prefix_.end());
    mounts_.push_back({mounts_.size(), path, limits, measure()});
  }

  /// The entry stays, because transactions in flight and change windows refer to it.
  void remove(const std::string& path) {
    const auto known = std::ranges::find(mounts_, path, &mount::path);
    if (known != mounts_.end()) *known = {known->index, path, {}, 0, true};
  }

  /// Returns the mount that contains `path`, or null.
  [[nodiscard]] const mount* find(std::string_view path) const noexcept {
    if (!path.starts_with(common_prefix_)) return nullptr;
    for (const auto& candidate : mounts_)
      if (is_at_or_below(path, candidate.path) && !candidate.removed) return &candidate;
    return nullptr;
  }
  /// Returns the part that contains `path`, if there is one.
  [[nodiscard]] part part_of(std::string_view path) const noexcept {
    part found{find(path)};
    if (found.in == nullptr || path.size() == found.in->path.size()) return found;
    const auto begin = found.in->path.size() + 1;
    for (const auto& kind : found.in->limits.parts) {
      const bool has_wildcard = kind.parent.ends_with("/*");
      const auto prefix =
          std::string_view{kind.parent}.substr(0, kind.parent.size() - (has_wildcard ? 2 : 0));
      auto slash = begin + prefix.size();
      if (slash >= path.size() || path[slash] != '/' || !path.substr(begin).starts_with(prefix))
        continue;
      if (has_wildcard) slash = path.find('/', slash + 1);
      if (slash == std::string_view::npos) continue;
      const auto top = path.substr(0, path.find('/', slash + 1));
      if (!found || top.size() < found.top.size()) found = {found.in, &kind, top};
    }
    return found;
  }
  /// Returns the path of the hidden child if `path` is a mount that declares one, else nothing.
  [[nodiscard]] std::string hidden_child_of(std::string_view path) const {
    const auto* const found = find(path);
    if (found == nullptr || found->limits.hidden_child.empty() || found->path != path) return {};
    return found->path + "/" + found->limits.hidden_child;
  }
  [[nodiscard]] const std::deque<mount>& all() const noexcept { return mounts_; }

  void grow(std::string_view path, std::int64_t bytes) noexcept {
    if (const auto* const found = find(path)) mounts_[found->index].bytes += bytes;
  }
  /// The tree is empty now.
  void reset() noexcept {
    for (auto& entry : mounts_)
      entry.bytes = 0;
  }

private:
  std::deque<mount> mounts_;
  std::string common_prefix_;  ///< Every mount's path begins with it.
};

}  // namespace troupe::tree
