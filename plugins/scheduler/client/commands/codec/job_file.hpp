/// Definitions of jobs as people write them, in YAML or JSON.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/config/yaml_reader.hpp>

#include "client/commands/job_documents.hpp"

namespace troupe::cli {

/// The definitions in a file, or what is wrong with them: one of the two is empty.
struct job_file {
  struct entry {
    std::string job;  ///< a message whose root is a Job of schemas/scheduler.capnp
    config::located_value tree;
  };
  std::vector<entry> jobs;
  std::string errors;  ///< for a terminal, each with its place in the file
};

/// Each YAML document is a job or a list of jobs, which may be under the key `job` or `jobs`.
/// Keys are as codec/job_keys.hpp says. `needs`, `costs` and `env` are mappings, and the
/// rules that the schema has as numbers may be words (`rule: all_done`).
job_file read_job_file(const std::string& name, std::string text);

/// `original` has the schema's field names and durations in milliseconds, which scripts read from
/// `--json`. `standard` has the keys of the manual and durations with units.
enum class key_style : std::uint8_t { original, standard };

/// The definition in a node of the scheduler, without what has its default, in the form that
/// `read_job_file` reads. Bytes that are not UTF-8 are "payload_base64".
/// Null if the node holds something else.
nlohmann::ordered_json show_job(std::string_view bytes, key_style style = key_style::original);
/// The same as YAML.
std::string yaml_of(const nlohmann::ordered_json& job);
/// The same without the parts of a webhook's URL that may hold a token. A comment then says so.
/// @param job has the style `standard`.
std::string masked_yaml_of(nlohmann::ordered_json job);

}  // namespace troupe::cli
