/// Parses the YAML documents of a job file, in linear time and bounded memory.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/config/yaml_reader.hpp>

#include "client/commands/yaml_documents.hpp"

namespace troupe::cli {

/// A thousand tasks, each with some of everything.
inline constexpr config::yaml_limits job_file_limits{4 << 20, 16, 200'000};
/// Reporting one invalid document can cost as much as reading the whole file.
inline constexpr std::size_t max_invalid_documents = 10;

struct job_document {
  yaml_document source;
  std::optional<config::located_value> tree;  ///< With the file's lines. Empty for invalid YAML.
};

/// Stops at `max_invalid_documents`. Fails if the documents together exceed a limit.
/// @param text outlives the result.
result<std::vector<job_document>> parse_job_documents(std::string_view text);

/// Returns the tree of each job, without the keys that only hold anchors.
std::vector<config::located_value> jobs_in_document(config::located_value tree);

}  // namespace troupe::cli
