#include "commands/background_log.hpp"

#include <ostream>
#include <utility>

#include <troupe/commands/ending_signals.hpp>

namespace troupe::cli {

background_log::background_log(printer& show, std::ostream& err) : show_(show), err_(err) {
  const ending_signals blocked;  // The thread inherits the mask, and leaves signals to its owner.
  writer_ = std::thread{[this] { write_all(); }};
}

background_log::~background_log() {
  {
    const std::lock_guard lock{mutex_};
    is_closed_ = true;
  }
  changed_.notify_one();
  writer_.join();
}

void background_log::add(entry line) {
  constexpr std::size_t max_queued_bytes = 2 << 20;  // The writer may hold as much again.
  const std::lock_guard lock{mutex_};
  if (queued_bytes_ + line.bytes() > max_queued_bytes) {
    ++dropped_;
    return;
  }
  queued_bytes_ += line.bytes();
  queue_.push_back(std::move(line));
  changed_.notify_one();
}

void background_log::write_all() {
  for (;;) {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return is_closed_ || !queue_.empty(); });
    if (queue_.empty()) return;
    const auto lines = std::exchange(queue_, {});
    const auto dropped = std::exchange(dropped_, 0);
    queued_bytes_ = 0;
    lock.unlock();
    for (const auto& line : lines) {
      if (line.json.empty())
        err_ << line.text;
      else
        show_.record(line.json, line.text);
    }
    if (dropped > 0)
      err_ << "troupe: warning: " << dropped
           << (dropped == 1 ? " line of this log was" : " lines of this log were")
           << " dropped, because its reader is too slow; redirect the output to a file\n";
  }
}

}  // namespace troupe::cli
