/// Patterns for znode paths, such as `/config/*/limits` or `/jobs/**`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace triggers {

/// Each name is matched as by the shell. The name `**` matches any number of names, also none.
class path_pattern {
public:
  static constexpr std::size_t max_bytes = 1024;

  [[nodiscard]] static troupe::result<path_pattern> parse(std::string_view text);

  [[nodiscard]] bool matches(std::string_view path) const;
  /// The path at or below which all matches lie.
  [[nodiscard]] const std::string& prefix() const noexcept { return prefix_; }

private:
  std::vector<std::string> names_;
  std::string prefix_;
};

/// Whether a shell would expand braces in `text`, as in `{a,z}` and `{1..3}`. A pattern takes them
/// literally.
[[nodiscard]] bool has_brace_expansion(std::string_view text);

}  // namespace triggers
