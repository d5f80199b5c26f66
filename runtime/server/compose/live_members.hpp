/// Compares the members of a deployment file with those that are in effect. Pure.
#pragma once

#include <string>

#include <troupe/base/member_report.hpp>

#include "runtime/server/compose/plan.hpp"

namespace troupe::compose {

/// Whether the plans differ in the options `members` or `observers` of `peer.tcp`.
bool edits_members(const plan& running, const plan& edited);

/// Returns `running`, with the members and observers of `edited` if those are already in effect.
/// @param status has the facts of the server's broadcast.
plan with_live_members(plan running, const plan& edited, const member_report::values& status);

/// Returns the voters that `running` does not list, as in "4, 5".
/// @param status has the facts of the server's broadcast.
std::string unlisted_voters(const plan& running, const member_report::values& status);

}  // namespace troupe::compose
