#include "runtime/program/cli/history/progress.hpp"

#include <unistd.h>

#include <algorithm>
#include <ostream>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::cli::history {
namespace {

constexpr std::chrono::seconds silent_start{1};
constexpr std::chrono::milliseconds terminal_interval{200};
constexpr std::chrono::milliseconds line_interval{5000};
constexpr const char* erase_line = "\r\033[K";

}  // namespace

progress_reporter::progress_reporter(std::ostream& err)
    : progress_reporter(err, ::isatty(STDERR_FILENO) == 1, std::chrono::steady_clock::now) {}

progress_reporter::progress_reporter(std::ostream& err, bool is_terminal, clock now)
    : err_(err), is_terminal_(is_terminal), now_(std::move(now)),
      next_print_(now_() + (is_terminal ? silent_start : line_interval)) {}

void progress_reporter::begin(std::string step, std::uint64_t total) {
  step_ = std::move(step);
  total_ = total;
  update(0);
}

void progress_reporter::update(std::uint64_t done) {
  const auto now = now_();
  if (now < next_print_) return;
  next_print_ = now + (is_terminal_ ? terminal_interval : line_interval);
  auto line = "troupe: " + step_;
  if (total_ > 0)
    line += formatted(": {}%", std::min(done, total_) * 100 / total_);
  else if (done > 0)
    line += formatted(": {}", done);
  err_ << (is_terminal_ ? erase_line + line : line + '\n') << std::flush;
  is_shown_ = is_terminal_;
}

void progress_reporter::clear() {
  if (std::exchange(is_shown_, false)) err_ << erase_line << std::flush;
}

}  // namespace troupe::cli::history
