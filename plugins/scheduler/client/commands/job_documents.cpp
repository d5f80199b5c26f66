#include "client/commands/job_documents.hpp"

#include <cstdint>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

constexpr std::size_t max_job_documents = 1000;
// The YAML reader bounds the aliases of one document. These bound all documents together.
constexpr std::size_t max_expanded_values = 2'000'000, max_expanded_bytes = 64 << 20;

struct expanded_size {
  std::size_t values = 0, bytes = 0;

  void add(const config::located_value& value) {
    values += 1 + value.entries.size();
    bytes += value.text.size();
    for (const auto& item : value.items)
      add(item);
    for (const auto& entry : value.entries) {
      bytes += entry.key.text.size();
      add(entry.value);
    }
  }
};

void shift_lines(config::located_value& value, std::uint32_t lines) {
  value.where.line += lines;
  for (auto& item : value.items)
    shift_lines(item, lines);
  for (auto& entry : value.entries) {
    entry.key.where.line += lines;
    shift_lines(entry.value, lines);
  }
}

/// As in a deployment file, keys that start with `x-` only hold anchors.
void drop_anchor_keys(config::located_value& tree) {
  std::erase_if(tree.entries, [](const auto& entry) { return entry.key.text.starts_with("x-"); });
}

}  // namespace

result<std::vector<job_document>> parse_job_documents(std::string_view text) {
  auto sources = yaml_documents(text);
  // The reader explains these two cases.
  if (sources.empty() || text.size() > job_file_limits.max_bytes) sources = {{0, text}};
  if (sources.size() > max_job_documents)
    return failure{formatted("the file has more than {} documents; split it", max_job_documents)};
  std::vector<job_document> documents;
  expanded_size size;
  std::size_t invalid = 0;
  for (const auto& source : sources) {
    auto& document = documents.emplace_back(job_document{source, std::nullopt});
    config::report errors;
    auto tree = config::read_yaml(errors.add_source({"", std::string{source.text}}), errors,
                                  job_file_limits);
    if (!tree || !errors.empty()) {
      if (++invalid == max_invalid_documents) break;
      continue;
    }
    size.add(*tree);
    if (size.values > max_expanded_values || size.bytes > max_expanded_bytes)
      return failure{formatted("with its aliases expanded, the file has more than {}; use fewer "
                               "aliases, or split the file",
                               size.values > max_expanded_values
                                   ? formatted("{} values", max_expanded_values)
                                   : formatted("{} bytes", max_expanded_bytes))};
    shift_lines(*tree, static_cast<std::uint32_t>(source.lines_before));
    document.tree = std::move(tree);
  }
  return documents;
}

std::vector<config::located_value> jobs_in_document(config::located_value tree) {
  drop_anchor_keys(tree);
  std::vector<config::located_value> jobs;
  auto& inner = tree.entries.size() == 1 ? tree.entries.front().value : tree;
  if (!inner.items.empty() && (tree.is_sequence() || tree.find("jobs") != nullptr))
    jobs = std::move(inner.items);
  else  // `tasks show --json` prints a job under the key `job`.
    jobs.push_back(std::move(inner.is_mapping() && tree.find("job") != nullptr ? inner : tree));
  for (auto& job : jobs)
    drop_anchor_keys(job);
  return jobs;
}

}  // namespace troupe::cli
