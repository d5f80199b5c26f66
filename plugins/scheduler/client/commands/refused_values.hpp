/// Values of a job file that fit their key's type, but would not take effect as written.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::cli {

struct refused_value {
  std::string message, hint;
};

/// Whether this field of the schema asks for what now always happens. Hints and output omit it.
bool is_retired_job_field(std::string_view field);

/// @param field has the schema's spelling.
std::optional<refused_value> check_job_value(std::string_view field, const std::string& text);

}  // namespace troupe::cli
