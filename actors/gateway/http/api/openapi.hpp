/// The OpenAPI description of the routes that do not depend on plugins.
#pragma once

#include "actors/gateway/http/api/json.hpp"

namespace troupe::http {

/// Returns an OpenAPI 3.0 document without `info.version`.
json builtin_openapi();

}  // namespace troupe::http
