#include "client/worker/log_writer.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include <troupe/base/text.hpp>

#include "client/worker/log_pruner.hpp"

namespace scheduler::worker {
namespace {

/// What a queued file counts beside its output, so that empty files cannot pile up.
constexpr std::size_t queued_file_bytes = 1024;
constexpr std::string_view cut_marker = "\n[troupe: this log is cut, because the disk stalled]\n";

std::error_code append_to_path(const std::filesystem::path& path, std::string_view bytes) {
  std::error_code error;
  std::filesystem::create_directories(path.parent_path(), error);
  if (error) return error;
  // Output may hold secrets, so other users cannot read it.
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  if (descriptor < 0) return {errno, std::generic_category()};
  while (!error && !bytes.empty()) {
    const auto written = ::write(descriptor, bytes.data(), bytes.size());
    if (written >= 0)
      bytes.remove_prefix(static_cast<std::size_t>(written));
    else if (errno != EINTR)
      error = {errno, std::generic_category()};
  }
  // A network file system can report a failed write only now.
  if (::close(descriptor) != 0 && !error) error = {errno, std::generic_category()};
  return error;
}

}  // namespace

/// The queue's mutex guards all fields but `path`.
struct log_writer::file {
  const std::string path;
  std::string unwritten = {};
  std::optional<std::string> error = {};
  bool is_queued = false;
  bool is_new = true;  ///< It has had no write.
};

struct log_writer::queue {
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<handle> files;
  std::size_t bytes = 0;  ///< Of `files`, and of the current write.
  handle current;         ///< The file that the thread is writing; null while it is idle.
  std::chrono::steady_clock::time_point write_start;
  bool is_closed = false;
  std::unique_ptr<log_pruner> pruner;  ///< Null without a limit.

  [[nodiscard]] bool is_stalled() const {
    return current && std::chrono::steady_clock::now() - write_start >= stall_timeout;
  }

  /// If the queue is full and will not drain, ends `target` and returns true.
  bool overflows(const handle& target) const {
    if (bytes < max_queued_bytes || !is_stalled()) return false;
    target->error = troupe::formatted("the disk has not finished a write for {} seconds",
                                      stall_timeout.count());
    return true;
  }

  void push(const handle& target, std::string_view output) {
    target->unwritten += output;
    bytes += output.size();
    if (std::exchange(target->is_queued, true)) return;
    files.push_back(target);
    bytes += queued_file_bytes;
    changed.notify_one();
  }

  void write_until_closed() {
    std::unique_lock lock{mutex};
    for (;;) {
      changed.wait(lock, [this] { return is_closed || !files.empty(); });
      if (files.empty()) return;
      const auto target = current = files.front();
      files.pop_front();
      target->is_queued = false;
      const auto output = std::exchange(target->unwritten, {});
      write_start = std::chrono::steady_clock::now();
      lock.unlock();
      auto error = append_to_path(target->path, output);
      // A pruner may remove a directory just before the file is created in it.
      if (error == std::errc::no_such_file_or_directory)
        error = append_to_path(target->path, output);
      lock.lock();
      const auto overhead = std::exchange(target->is_new, false) ? log_pruner::file_overhead : 0;
      if (pruner) pruner->note_written(output.size() + overhead);
      current = nullptr;
      bytes -= output.size() + queued_file_bytes;
      if (!error) continue;
      target->error = error.message();
      bytes -= std::exchange(target->unwritten, {}).size();  // Later output would follow a gap.
    }
  }
};

log_writer::log_writer(std::string directory, std::int64_t max_bytes)
    : queue_(std::make_shared<queue>()) {
  if (max_bytes >= 0)
    queue_->pruner =
        std::make_unique<log_pruner>(std::move(directory), static_cast<std::uint64_t>(max_bytes));
  std::thread{[shared = queue_] { shared->write_until_closed(); }}.detach();
}

log_writer::~log_writer() {
  const std::lock_guard lock{queue_->mutex};
  queue_->is_closed = true;
  queue_->changed.notify_one();
}

log_writer::handle log_writer::open(std::string path) {
  auto target = std::make_shared<file>(file{std::move(path)});
  const std::lock_guard lock{queue_->mutex};
  if (!queue_->overflows(target)) queue_->push(target, {});
  return target;
}

void log_writer::append(const handle& target, std::string_view bytes) {
  const std::lock_guard lock{queue_->mutex};
  if (!target->error) queue_->push(target, queue_->overflows(target) ? cut_marker : bytes);
}

bool log_writer::is_full() const {
  const std::lock_guard lock{queue_->mutex};
  return queue_->bytes >= max_queued_bytes && !queue_->is_stalled();
}

bool log_writer::is_stalled() const {
  const std::lock_guard lock{queue_->mutex};
  return queue_->is_stalled();
}

bool log_writer::has_unwritten(const handle& target) const {
  const std::lock_guard lock{queue_->mutex};
  return target->is_queued || target == queue_->current;
}

std::optional<std::string> log_writer::error(const handle& target) const {
  const std::lock_guard lock{queue_->mutex};
  return target->error;
}

}  // namespace scheduler::worker
