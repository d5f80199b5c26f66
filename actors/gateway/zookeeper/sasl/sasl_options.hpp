/// The SASL options of `gateway.zookeeper`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/sdk/options.hpp>

#include "actors/gateway/zookeeper/core/principal_rules.hpp"

namespace troupe::zk {

/// At least one of the two files is named. Relative paths start at the data directory.
struct sasl_settings {
  std::string users_file;  ///< Empty: no DIGEST-MD5.
  std::string keytab;      ///< Empty: no GSSAPI.
  std::string principal;   ///< Empty: every principal of the keytab.
  principal_rules rules;
};

void add_sasl_options(std::vector<sdk::option_spec>& options);

/// Under `troupe check`, also examines the two files and the installed mechanisms.
void check_sasl_options(const sdk::option_values& values,
                        std::vector<sdk::option_problem>& problems);

/// Returns nothing if SASL is off. `values` must have passed `check_sasl_options`.
std::optional<sasl_settings> sasl_settings_of(const sdk::option_values& values);

}  // namespace troupe::zk
