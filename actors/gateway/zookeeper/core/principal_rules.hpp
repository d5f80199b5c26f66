/// Turns Kerberos principals into the IDs of `sasl` identities, as ZooKeeper does.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe::zk {

/// ZooKeeper's `auth_to_local` rules with `removeHostFromPrincipal` and `removeRealmFromPrincipal`.
class principal_rules {
public:
  /// Parses a sequence of `DEFAULT` and `RULE:[COUNT:FORMAT](FILTER)s/PATTERN/REPLACEMENT/g`, where
  /// the filter, the substitution and its `g` are optional.
  static result<principal_rules> parse(std::string_view text);

  /// Maps `NAME@REALM` or `NAME/HOST@REALM`. The first rule that applies replaces NAME, and then
  /// the host and the realm are removed as configured. A principal stays unchanged if no rule
  /// applies, or if the rule's result is empty or contains `/` or `@`. Returns nothing for any
  /// other form of principal, and for the anonymous principal.
  [[nodiscard]] std::optional<std::string> map(std::string_view principal,
                                               std::string_view default_realm) const;

  bool remove_host = false;
  bool remove_realm = false;

private:
  class rule;
  std::vector<std::shared_ptr<const rule>> rules_;
};

}  // namespace troupe::zk
