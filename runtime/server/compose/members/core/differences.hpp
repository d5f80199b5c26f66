/// Compares the reports of an ensemble's members.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/member_report.hpp>

namespace troupe::compose {

enum class difference_kind : std::uint8_t { version, plugin, mount, schema, option };
inline constexpr std::array difference_kinds{difference_kind::version, difference_kind::plugin,
                                             difference_kind::mount, difference_kind::schema,
                                             difference_kind::option};

/// The name in logs, metrics and JSON.
std::string_view name_of(difference_kind kind) noexcept;
/// What an operator does about a difference of this kind.
std::string_view advice_for(difference_kind kind) noexcept;

/// The last report of each member, or nothing for a member that has sent none.
using known_reports = std::map<server_id, std::optional<member_report>>;

/// One thing that has at least two values in the ensemble.
struct member_difference {
  struct variant {
    std::string value;
    std::vector<server_id> members;  ///< Ascending, and never empty.
    bool operator==(const variant&) const = default;
  };

  difference_kind kind = difference_kind::version;
  /// "Troupe", a plugin's name, a mount's path, or "OPTION of MOUNT" or "OPTION of TYPE".
  std::string subject;
  std::vector<variant> values;  ///< Ordered by their lowest member.

  /// One sentence that names the subject, each value and its members.
  [[nodiscard]] std::string message() const;
  bool operator==(const member_difference&) const = default;
};

/// The value of a mount on a member that lacks it.
inline constexpr std::string_view not_mounted = "not mounted";

/// Returns the differences, ordered by kind and subject.
///
/// Every member must have every mount. A plugin, schema or option is compared only among the
/// members that report it, so a member may have a gateway that others lack. Recipes are matched by
/// mount and type, and other components by type; the names of components never count. A difference
/// of releases stands for that of the versions and schemas of their bundled plugins.
std::vector<member_difference> compare_members(const known_reports& members);

}  // namespace troupe::compose
