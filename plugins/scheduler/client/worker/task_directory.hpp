/// The private temporary directory that holds the files of one attempt.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/worker/core/secret_masker.hpp"
#include "client/worker/core/task_inputs.hpp"
#include "core/znodes/text.hpp"

namespace scheduler::worker {

class task_directory {
public:
  /// Creates the directory below $TMPDIR, and writes the inputs.
  /// @throws std::system_error
  task_directory(const assignment_text& task, const task_inputs& inputs);
  ~task_directory();
  task_directory(const task_directory&) = delete;
  task_directory& operator=(const task_directory&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] std::string payload_file() const { return path_ + "/payload"; }
  /// Stores a command for its interpreter, and returns the file's path.
  /// @throws std::system_error
  [[nodiscard]] std::string write_script(const std::string& command) const;
  /// The environment variables that describe the task and name its files.
  [[nodiscard]] const std::vector<std::pair<std::string, std::string>>& variables() const {
    return variables_;
  }
  /// Returns the items file with `secrets` masked, cut one byte past its limit.
  [[nodiscard]] masked_text read_items(const scheduler::variables& secrets) const;
  /// Returns the result file likewise, or nothing if the command has not created it.
  [[nodiscard]] std::optional<masked_text> read_result(const scheduler::variables& secrets) const;

private:
  void write_inputs(const assignment_text& task, const task_inputs& inputs);
  void remove() const;

  std::string path_;
  std::vector<std::pair<std::string, std::string>> variables_;
};

}  // namespace scheduler::worker
