#include "client/worker/task_directory.hpp"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <locale>
#include <system_error>

#include "client/worker/core/command_output.hpp"
#include "client/worker/core/secret_masker.hpp"

namespace scheduler::worker {
namespace {

namespace fs = std::filesystem;

fs::path temporary_directory() {
  const auto* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/tmp";
}

void write_input_file(const std::string& path, const std::string& contents) {
  std::ofstream file{path, std::ios::binary};
  file.imbue(std::locale::classic());
  file << contents;
  file.close();
  if (!file) throw std::system_error(errno, std::generic_category(), "cannot write " + path);
}

/// Masks the file, and cuts it one byte past `max_bytes`. Returns nothing unless `path` is a
/// regular file.
std::optional<masked_text> read_output_file(const std::string& path, std::size_t max_bytes,
                                            const variables& secrets) {
  std::error_code error;
  if (!fs::is_regular_file(path, error)) return std::nullopt;
  if (fs::is_empty(path, error)) return masked_text{};
  secret_masker masker{secrets};
  std::string contents, chunk(16 << 10, '\0');
  std::ifstream file{path, std::ios::binary};
  while (file && contents.size() <= max_bytes) {
    file.read(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    contents += masker.add({chunk.data(), static_cast<std::size_t>(file.gcount())});
  }
  contents += masker.finish();
  if (contents.size() > max_bytes) contents.resize(max_bytes + 1);
  return masked_text{std::move(contents), masker.has_masked()};
}

}  // namespace

task_directory::task_directory(const assignment_text& task, const task_inputs& inputs)
    : path_(fs::absolute(temporary_directory() / "troupe-task-XXXXXX").string()) {
  if (::mkdtemp(path_.data()) == nullptr)
    throw std::system_error(errno, std::generic_category(),
                            "cannot create a directory in " + temporary_directory().string());
  try {
    write_inputs(task, inputs);
  } catch (const std::system_error&) {
    remove();
    throw;
  }
}

task_directory::~task_directory() { remove(); }

void task_directory::remove() const {
  std::error_code ignored;  // A command can leave files that the worker may not delete.
  fs::remove_all(path_, ignored);
}

void task_directory::write_inputs(const assignment_text& task, const task_inputs& inputs) {
  const auto parameters = path_ + "/parameters", item = path_ + "/item", items = path_ + "/items";
  const auto upstream = fs::path{path_} / "upstream";
  write_input_file(payload_file(), task.payload);
  write_input_file(parameters, inputs.parameters);
  write_input_file(item, task.item);
  write_input_file(items, {});
  fs::create_directory(upstream);
  for (const auto& [name, result] : inputs.upstream)
    write_input_file((upstream / fs::path{name}.filename()).string(), result);
  variables_ = {{"TROUPE_JOB", task.task.job},
                {"TROUPE_RUN", task.task.run},
                {"TROUPE_KEY", inputs.key},
                {"TROUPE_TENANT", inputs.tenant},
                {"TROUPE_TASK", task.task.task},
                {"TROUPE_ATTEMPT", std::to_string(task.attempt)},
                {"TROUPE_FENCE", std::to_string(task.fence)},
                {"TROUPE_PARAMETERS", inputs.parameters},
                {"TROUPE_PARAMETERS_FILE", parameters},
                {"TROUPE_ITEM", task.item},
                {"TROUPE_ITEM_FILE", item},
                {"TROUPE_UPSTREAM_DIR", upstream.string()},
                {"TROUPE_RESULT_FILE", path_ + "/result"},
                {"TROUPE_ITEMS_FILE", items}};
  // An environment variable cannot hold a zero byte, and an empty one would pass for the value.
  std::erase_if(variables_, [](const auto& variable) { return variable.second.contains('\0'); });
  // An assignment that a release before 0.4.0 has stored has neither.
  if (!task.fire_time.empty()) variables_.emplace_back("TROUPE_FIRE_TIME", task.fire_time);
  if (!task.date.empty()) variables_.emplace_back("TROUPE_DATE", task.date);
}

std::string task_directory::write_script(const std::string& command) const {
  auto script = path_ + "/command";
  write_input_file(script, command);
  return script;
}

masked_text task_directory::read_items(const scheduler::variables& secrets) const {
  return read_output_file(path_ + "/items", max_items_bytes, secrets).value_or(masked_text{});
}

std::optional<masked_text> task_directory::read_result(const scheduler::variables& secrets) const {
  return read_output_file(path_ + "/result", most_result, secrets);
}

}  // namespace scheduler::worker
