#include "runtime/observe/line_writer.hpp"

#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <system_error>
#include <thread>
#include <utility>

namespace troupe::observe {
namespace {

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
    auto chunk = text.substr(0, PIPE_BUF);
    if (const auto end = chunk.rfind('\n'); end != std::string_view::npos)
      chunk = chunk.substr(0, end + 1);
    const auto written = ready < 0 ? -1 : ::write(descriptor, chunk.data(), chunk.size());
    if (written < 0 && errno != EINTR && errno != EAGAIN) return {};
    text.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
  return text;
}

}  // namespace

line_writer::line_writer(int descriptor, std::size_t max_backlog_bytes, drop_report report)
    : descriptor_(descriptor), max_backlog_bytes_(max_backlog_bytes), report_(std::move(report)) {}

void line_writer::write(std::string_view line) {
  const std::lock_guard lock{mutex_};
  if (has_thread_) {
    // After a drop, all lines are dropped until the report, so that it stands at the gap.
    if (dropped_ == reported_ && backlog_.size() + line.size() <= max_backlog_bytes_)
      backlog_ += line;
    else
      ++dropped_;
    return;
  }
  const auto rest = write_while_ready(descriptor_, line, 0);
  if (rest.empty()) return;
  has_thread_ = start_thread();
  if (has_thread_)
    backlog_ = rest;
  else
    reported_ = ++dropped_;
}

/// The thread blocks all signals, because the process has its own threads for them.
bool line_writer::start_thread() {
  sigset_t all, former;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &former);
  bool has_started = true;
  try {
    std::thread{[self = shared_from_this()] { self->write_backlog(); }}.detach();
  } catch (const std::system_error&) {
    has_started = false;
  }
  ::pthread_sigmask(SIG_SETMASK, &former, nullptr);
  return has_started;
}

void line_writer::write_backlog() {
  std::unique_lock lock{mutex_};
  while (!backlog_.empty() || dropped_ != reported_) {
    const auto text = std::exchange(backlog_, {});
    const auto unreported = text.empty() ? dropped_ - std::exchange(reported_, dropped_) : 0;
    lock.unlock();
    write_while_ready(descriptor_, text, -1);
    if (unreported != 0) report_(unreported);
    lock.lock();
  }
  has_thread_ = false;
  thread_ended_.notify_all();
}

bool line_writer::wait_until_written(std::chrono::milliseconds limit) {
  std::unique_lock lock{mutex_};
  return thread_ended_.wait_for(lock, limit, [this] { return !has_thread_; });
}

std::uint64_t line_writer::dropped() const {
  const std::lock_guard lock{mutex_};
  return dropped_;
}

}  // namespace troupe::observe
