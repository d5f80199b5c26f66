/// Looks at the owners of all rules, and of every job's `on_failure`.
#pragma once

#include "rule.hpp"

namespace triggers {

/// Serves `rulesOfToken`. Also gives each `on_failure` whose owner has lost access an announcing
/// rule, so that lists and findings show the pause before a run fails.
void survey_owners(sdk::recipe& recipe, const shared_settings& options);

}  // namespace triggers
