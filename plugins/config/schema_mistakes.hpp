/// Finds the keywords of a schema that check nothing, although their author probably meant them to.
#pragma once

#include <optional>
#include <string>

#include "core/json_schema.hpp"

namespace configuration {

/// Describes the first such keyword, and how to correct it.
[[nodiscard]] std::optional<std::string> first_mistake_in(const schema_info& schema);

}  // namespace configuration
