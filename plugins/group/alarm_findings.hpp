/// The findings for alarms that no host takes, and for alarms that their entities do not answer.
#pragma once

#include "group_store.hpp"

namespace groups {

void report_alarms(sdk::recipe& recipe, const shared_settings& options);

}  // namespace groups
