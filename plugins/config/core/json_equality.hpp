/// Compares JSON values for `const`, `enum` and `uniqueItems`. The values must come from
/// `parse_exact`, with one `number_table`.
#pragma once

#include <string>

#include "schema_evaluator.hpp"
#include "validation_limits.hpp"

namespace configuration {

/// Returns a text that is equal exactly for equal values.
std::string canonical_text(const json_view& value, work_budget& budget);

/// Returns false only for an array with two equal items.
bool has_unique_items(const json_view& value, work_budget& budget);

}  // namespace configuration
