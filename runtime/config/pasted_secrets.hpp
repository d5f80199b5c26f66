/// Secrets that a deployment has in place of the names of their files.
#pragma once

#include "runtime/config/environment.hpp"

namespace troupe::config {

/// Reports such options without showing their values. It must run before any check that quotes an
/// option.
void refuse_pasted_secrets(located_value& root, report& errors);

}  // namespace troupe::config
