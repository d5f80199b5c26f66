/// Decides which names of users' data a page without a login may show to a caller.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <troupe/base/access_policy.hpp>
#include <troupe/roles/findings.hpp>

namespace troupe::http {

/// See `sdk::readers_label`.
struct page_reader {
  enum class clearance : std::uint8_t {
    none,
    grants,  ///< Data with an open ACL, as far as `caller` has the grant `read`.
    client,  ///< All data with an open ACL.
    admin,
  };

  clearance granted = clearance::none;
  identities caller = {};  ///< Both are set for `clearance::grants`.
  std::shared_ptr<const access_policy> policy = {};

  /// Leaves out the series that the caller may not see, and the label that restricts them.
  [[nodiscard]] std::string visible_series(std::string_view text) const;
  /// Leaves out the status facts with names that the caller may not see.
  [[nodiscard]] role::overview::report visible_facts(role::overview::report report) const;
  /// Adds the names that the caller may see to the messages of recipes' findings.
  [[nodiscard]] role::findings::report with_names(role::findings::report report) const;
};

}  // namespace troupe::http
