/// Checks of the files that a deployment names.
#pragma once

#include "runtime/compose/plan.hpp"

namespace troupe::compose {

/// Reads the files that options name, and reports what each component's own check finds in them
/// (see <troupe/sdk/file_option.hpp>). `checked` must be free of other errors.
void check_files(const plan& checked, const config::deployment_file& file, config::report& errors);

}  // namespace troupe::compose
