/// The options from which a client gateway makes its `login_policy`.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <vector>

#include <troupe/base/login_policy.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::sdk {

/// Appends `super_users` and `require_authentication`.
void add_login_options(std::vector<option_spec>& options);

/// Appends a problem for each invalid entry of `super_users`.
void check_login_options(const option_values& values, std::vector<option_problem>& problems);

/// `values` must have passed `check_login_options`.
login_policy login_policy_of(const option_values& values);

}  // namespace troupe::sdk
