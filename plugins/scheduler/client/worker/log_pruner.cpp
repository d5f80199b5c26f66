#include "client/worker/log_pruner.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "core/runs/names.hpp"

namespace scheduler::worker {
namespace {

struct stored_log {
  std::pair<std::int64_t, std::int64_t> written;  ///< Seconds and nanoseconds.
  std::uint64_t bytes = 0;
  std::string path;
};

/// Skips what cannot be read, because another worker may be deleting it.
std::vector<std::filesystem::path> entries_of_type(const std::filesystem::path& directory,
                                                   std::filesystem::file_type type) {
  std::vector<std::filesystem::path> found;
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator entry{directory, error}, end; !error && entry != end;
       entry.increment(error))
    if (entry->symlink_status(ignored).type() == type) found.push_back(entry->path());
  return found;
}

bool is_log_path(const std::filesystem::path& file) {
  const auto run = file.parent_path();
  const auto number = file.stem().extension().string();  // With its dot.
  return file.extension() == ".log" && number.size() > 1 &&
         number.find_first_not_of("0123456789", 1) == std::string::npos &&
         task_of(troupe::formatted("{}.{}.{}", run.parent_path().filename().string(),
                                   run.filename().string(), file.stem().stem().string()));
}

std::vector<stored_log> stored_logs(const std::string& directory) {
  using std::filesystem::file_type;
  std::vector<stored_log> logs;
  for (const auto& job : entries_of_type(directory, file_type::directory))
    for (const auto& run : entries_of_type(job, file_type::directory))
      for (const auto& file : entries_of_type(run, file_type::regular)) {
        struct ::stat info{};
        if (!is_log_path(file) || ::lstat(file.c_str(), &info) != 0 || info.st_uid != ::geteuid())
          continue;
        logs.push_back({{info.st_mtim.tv_sec, info.st_mtim.tv_nsec},
                        static_cast<std::uint64_t>(info.st_size) + log_pruner::file_overhead,
                        file.string()});
      }
  return logs;
}

void prune_logs(const std::string& directory, std::uint64_t kept_bytes) {
  auto logs = stored_logs(directory);
  std::ranges::sort(logs, {}, &stored_log::written);
  std::uint64_t total = 0;
  for (const auto& oldest : logs)
    total += oldest.bytes;
  for (const auto& oldest : logs) {
    if (total <= kept_bytes) return;
    if (::unlink(oldest.path.c_str()) != 0 && errno != ENOENT) continue;
    total -= oldest.bytes;
    const auto run = std::filesystem::path{oldest.path}.parent_path();
    if (::rmdir(run.c_str()) == 0) ::rmdir(run.parent_path().c_str());  // Only if they are empty.
  }
}

}  // namespace

struct log_pruner::shared_state {
  shared_state(std::string path, std::uint64_t limit)
      : directory(std::move(path)), max_bytes(limit) {}

  [[nodiscard]] bool is_due() const { return written > max_bytes / 10; }

  void prune_until_closed() {
    for (;;) {
      prune_logs(directory, max_bytes - max_bytes / 10);
      std::unique_lock lock{mutex};
      changed.wait(lock, [this] { return is_closed || is_due(); });
      if (is_closed) return;
      written = 0;
    }
  }

  const std::string directory;
  const std::uint64_t max_bytes;
  std::mutex mutex;  ///< For the members below.
  std::condition_variable changed;
  std::uint64_t written = 0;  ///< Since the last pruning began.
  bool is_closed = false;
};

log_pruner::log_pruner(std::string directory, std::uint64_t max_bytes)
    : state_(std::make_shared<shared_state>(std::move(directory), max_bytes)) {
  std::thread{[shared = state_] { shared->prune_until_closed(); }}.detach();
}

log_pruner::~log_pruner() {
  const std::lock_guard lock{state_->mutex};
  state_->is_closed = true;
  state_->changed.notify_one();
}

void log_pruner::note_written(std::uint64_t bytes) {
  const std::lock_guard lock{state_->mutex};
  state_->written += bytes;
  if (state_->is_due()) state_->changed.notify_one();
}

}  // namespace scheduler::worker
