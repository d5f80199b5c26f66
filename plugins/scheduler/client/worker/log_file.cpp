#include "client/worker/log_file.hpp"

#include <filesystem>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

namespace scheduler::worker {

log_file::log_file(log_writer* writer, const std::string& directory, const assignment_text& task,
                   std::function<void(std::string line)> warn)
    : writer_(writer), warn_(std::move(warn)) {
  if (writer_ == nullptr) return;
  path_ = std::filesystem::path{directory} / task.task.job / task.task.run /
          (task.task.task + "." + std::to_string(task.attempt) + ".log");
  // The names come from the network, and must not lead out of the directory.
  if (task_of(entry_of(task.task)) == task.task)
    file_ = writer_->open(path_);
  else
    fail("the server sent an invalid task name, so report this as a bug");
}

void log_file::append(std::string_view bytes) {
  if (!file_) return;
  writer_->append(file_, bytes);
  if (const auto reason = writer_->error(file_))
    fail(*reason + "; check the log directory and its disk");
}

bool log_file::is_writing() const {
  return file_ && writer_->has_unwritten(file_) && !writer_->is_stalled();
}

std::string log_file::finish() {
  if (const auto reason = file_ ? writer_->error(file_) : std::nullopt)
    fail(*reason + "; check the log directory and its disk");
  if (file_ && writer_->has_unwritten(file_))
    warn_(troupe::formatted(
        "troupe: warning: the disk has stalled, so {} is incomplete; check the disk\n",
        troupe::cli::harmless(path_)));
  return file_ ? path_ : std::string{};
}

void log_file::fail(const std::string& reason) {
  file_ = nullptr;
  warn_(troupe::formatted(
      "troupe: warning: cannot write {}: {}; the task goes on without this file\n",
      troupe::cli::harmless(path_), reason));
}

}  // namespace scheduler::worker
