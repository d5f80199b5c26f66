#pragma once

#include <troupe/sdk/component_type.hpp>

namespace troupe::audit {

/// `audit.file`: the audit log, as JSON lines in a file.
sdk::component_type file_type();

}  // namespace troupe::audit
