/// JSON for the `--json` output of the scheduler's commands.
#pragma once

#include <string>

#include <nlohmann/json.hpp>

namespace troupe::cli {

using json_value = nlohmann::ordered_json;

/// Invalid UTF-8, as in an error that was cut, becomes replacement characters.
inline std::string json_line(const json_value& value) {
  return value.dump(-1, ' ', false, json_value::error_handler_t::replace);
}

}  // namespace troupe::cli
