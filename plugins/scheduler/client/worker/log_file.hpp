/// The complete output of one attempt, for `troupe worker --log-dir`.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "client/worker/log_writer.hpp"
#include "core/znodes/text.hpp"

namespace scheduler::worker {

/// Appends to DIRECTORY/JOB/RUN/TASK.ATTEMPT.log. After an error it writes nothing more, and the
/// task goes on.
class log_file {
public:
  /// @param writer if it is null, the object does nothing.
  /// @param warn receives one line for stderr after an error.
  log_file(log_writer* writer, const std::string& directory, const assignment_text& task,
           std::function<void(std::string line)> warn);

  void append(std::string_view bytes);
  /// Whether the caller must pause before it appends more.
  [[nodiscard]] bool is_full() const { return file_ && writer_->is_full(); }
  /// Whether output is still on its way to a disk that works.
  [[nodiscard]] bool is_writing() const;
  /// Warns of a late error or a stall. Returns the file's path, or "" after an error.
  [[nodiscard]] std::string finish();

private:
  void fail(const std::string& reason);

  log_writer* const writer_;
  const std::function<void(std::string line)> warn_;
  std::string path_;
  log_writer::handle file_;  ///< Null without a writer, and after an error.
};

}  // namespace scheduler::worker
