/// What the leader has removed to make room, for the log and the findings.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/time.hpp>

namespace troupe::tree {

/// All times are elapsed time.
class removal_history {
public:
  /// The name of a limit, and whether the objects were watched.
  using cause = std::pair<std::string, bool>;
  struct batch {
    std::set<std::string> paths = {};
    std::uint64_t left_out = 0;
  };

  void add(const std::string& path, const cause& why, wall_time now) {
    auto& unlogged = unlogged_[why];
    if (unlogged.paths.size() < max_named_paths)
      unlogged.paths.insert(path);
    else if (!unlogged.paths.contains(path))
      ++unlogged.left_out;
    if (latest_.insert_or_assign(why, now).second)
      std::erase_if(latest_, [now](const auto& each) { return now - each.second >= report_time; });
  }

  [[nodiscard]] bool has_unlogged() const noexcept { return !unlogged_.empty(); }
  [[nodiscard]] std::map<cause, batch> take_unlogged() { return std::exchange(unlogged_, {}); }

  /// Names the limits for which watched objects, or other data, went within the last hour.
  [[nodiscard]] std::vector<std::string> recent_limits(bool watched, wall_time now) const {
    std::vector<std::string> names;
    for (const auto& [why, at] : latest_)
      if (why.second == watched && now - at < report_time) names.push_back(why.first);
    return names;
  }
  /// Only the leader reports the findings. The log still gets its lines.
  void end_term() noexcept { latest_.clear(); }

private:
  static constexpr milliseconds report_time = std::chrono::hours{1};
  static constexpr std::size_t max_named_paths = 100;

  std::map<cause, wall_time> latest_;
  std::map<cause, batch> unlogged_;
};

}  // namespace troupe::tree
