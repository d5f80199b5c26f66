#include <troupe/base/line_writer.hpp>

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <utility>

namespace troupe {
namespace {

constexpr std::chrono::milliseconds max_file_wait_per_second{100};
/// The default of 8 MiB would count against a limit on the process's memory.
constexpr std::size_t line_thread_stack_bytes = 256 << 10;

/// Returns the part of `text` for which there was no room within `timeout_ms`. After an error,
/// nothing remains.
///
/// `O_NONBLOCK` would also affect the other processes that share the descriptor. A pipe with room
/// takes `PIPE_BUF` bytes without blocking, and does not mix them with those of other writers.
std::string_view write_while_ready(int descriptor, std::string_view text, int timeout_ms) {
  while (!text.empty()) {
    pollfd wanted{descriptor, POLLOUT, 0};
    const int ready = ::poll(&wanted, 1, timeout_ms);
    if (ready == 0) break;
    const auto chunk = text.substr(0, PIPE_BUF);
    const auto written = ready < 0 ? -1 : ::write(descriptor, chunk.data(), chunk.size());
    if (written < 0 && errno != EINTR && errno != EAGAIN) return {};
    text.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
  return text;
}

/// Unlike `fstat`, this does not wait for the server of a network file system.
bool is_regular_file_descriptor(int descriptor) {
  struct statx found{};
  return ::statx(descriptor, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &found) == 0 &&
         S_ISREG(found.stx_mode);
}

std::int64_t current_steady_minute() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::minutes{1};
}

std::size_t bytes_in_backlog(std::string_view line) { return sizeof(std::string) + line.size(); }

}  // namespace

line_writer::line_writer(output write, std::size_t max_backlog_bytes, drop_report report)
    : output_(std::move(write)), max_backlog_bytes_(max_backlog_bytes), report_(std::move(report)) {
}

line_writer::line_writer(int descriptor, std::size_t max_backlog_bytes, drop_report report)
    : output_([descriptor](std::string_view line) { write_while_ready(descriptor, line, -1); }),
      descriptor_(descriptor), max_backlog_bytes_(max_backlog_bytes), report_(std::move(report)) {}

void line_writer::write(std::string_view line) {
  std::unique_lock lock{mutex_};
  if (has_thread_) {
    // After a drop, all lines are dropped until the report, so that it stands at the gap.
    if (dropped_ == reported_ && backlog_bytes_ + bytes_in_backlog(line) <= max_backlog_bytes_)
      return enqueue(line);
    return count_drop();
  }
  const bool is_file = descriptor_ >= 0 && is_regular_file_descriptor(descriptor_);
  if (descriptor_ >= 0 && !is_file) line = write_while_ready(descriptor_, line, 0);
  if (line.empty()) return;
  has_thread_ = start_thread();
  if (!has_thread_) {
    // A process that can start no thread is about to fail, and its last lines say why.
    if (is_file) return output_(line);
    count_drop();
    reported_ = dropped_;
    return;
  }
  last_progress_ = clock::now();
  enqueue(line);
  if (is_file) wait_for_file(lock);
}

void line_writer::enqueue(std::string_view line) {
  backlog_.emplace_back(line);
  backlog_bytes_ += bytes_in_backlog(line);
}

void line_writer::count_drop() {
  ++dropped_;
  const auto minute = current_steady_minute();
  auto& drops = recent_drops_[static_cast<std::size_t>(minute) % recent_drops_.size()];
  if (drops.minute != minute) drops = {minute, 0};
  ++drops.lines;
}

void line_writer::wait_for_file(std::unique_lock<std::mutex>& lock) {
  const auto start = clock::now();
  if (start >= wait_period_end_) {
    wait_period_end_ = start + std::chrono::seconds{1};
    wait_left_ = max_file_wait_per_second;
  }
  if (wait_left_ <= clock::duration::zero()) return;
  thread_ended_.wait_until(lock, start + wait_left_, [this] { return !has_thread_; });
  wait_left_ -= clock::now() - start;
}

/// The thread blocks all signals, because the process has its own threads for them.
bool line_writer::start_thread() {
  using owner = std::shared_ptr<line_writer>;
  auto* const shared = new owner{shared_from_this()};
  const auto run = [](void* argument) -> void* {
    const std::unique_ptr<owner> self{static_cast<owner*>(argument)};
    (*self)->write_backlog();
    return nullptr;
  };
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, line_thread_stack_bytes);
  ::pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  sigset_t all, former;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &former);
  pthread_t thread{};
  const bool has_started = ::pthread_create(&thread, &attributes, run, shared) == 0;
  ::pthread_sigmask(SIG_SETMASK, &former, nullptr);
  ::pthread_attr_destroy(&attributes);
  if (!has_started) delete shared;
  return has_started;
}

void line_writer::write_backlog() {
  std::unique_lock lock{mutex_};
  while (!backlog_.empty() || dropped_ != reported_) {
    if (backlog_.empty()) {
      const auto unreported = dropped_ - reported_;
      reported_ = dropped_;
      lock.unlock();
      report_(unreported);
    } else {
      const auto line = std::move(backlog_.front());
      backlog_.pop_front();
      backlog_bytes_ -= bytes_in_backlog(line);
      lock.unlock();
      output_(line);
    }
    lock.lock();
    last_progress_ = clock::now();
  }
  has_thread_ = false;
  thread_ended_.notify_all();
}

bool line_writer::wait_until_written(std::chrono::milliseconds limit) {
  std::unique_lock lock{mutex_};
  return thread_ended_.wait_for(lock, limit, [this] { return !has_thread_; });
}

line_writer::status line_writer::current_status() const {
  const std::lock_guard lock{mutex_};
  status current{.dropped = dropped_};
  const auto minute = current_steady_minute();
  for (const auto& drops : recent_drops_)
    if (minute - drops.minute < std::ssize(recent_drops_)) current.dropped_recently += drops.lines;
  if (has_thread_)
    current.stalled = std::chrono::floor<std::chrono::milliseconds>(clock::now() - last_progress_);
  return current;
}

}  // namespace troupe
