#include <troupe/sdk/watchdog.hpp>

#include <cstdlib>

namespace troupe::sdk {

watchdog::~watchdog() {
  {
    const std::lock_guard lock{mutex_};
    over_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void watchdog::begin(std::string_view name, const call_identity& asked_by) {
  if (limit_ <= limit_.zero()) return;
  if (!thread_.joinable()) thread_ = std::thread{[this] { work(); }};
  const std::lock_guard lock{mutex_};
  running_ = true;
  ++number_;
  name_ = name;
  asked_by_ = asked_by;
  // Waking a thread costs more than most of what is watched, so one that has work wakes by itself.
  if (idle_) changed_.notify_one();
}

void watchdog::is_for(const call_identity& asked_by) {
  const std::lock_guard lock{mutex_};
  asked_by_ = asked_by;
}

void watchdog::end_process(std::string_view event, std::vector<log::field> about,
                           std::string_view limit) {
  about.emplace_back("effect", "the process ends, so that another server leads");
  about.emplace_back("do", "repair or remove the plugin; if it was only slow, raise " +
                               std::string{limit});
  log::write(log::level::error, event, about);
  std::abort();
}

void watchdog::end() {
  if (limit_ <= limit_.zero()) return;
  const std::lock_guard lock{mutex_};
  running_ = false;
}

void watchdog::work() {
  constexpr int looks = 8;
  std::unique_lock lock{mutex_};
  std::uint64_t seen = 0;
  int times = 0;
  while (!over_) {
    times = running_ && number_ == seen ? times + 1 : 0;
    seen = number_;
    if (times == looks) {
      running_ = false;
      const auto name = name_;
      const auto asked_by = asked_by_;
      lock.unlock();
      bark_(name, asked_by);
      lock.lock();
      continue;
    }
    changed_.wait_for(lock, limit_ / looks, [this] { return over_; });
    if (over_ || running_ || number_ != seen) continue;
    // Work comes in bursts: it sleeps for good only when there was none for a while.
    idle_ = true;
    changed_.wait(lock, [this] { return over_ || running_; });
    idle_ = false;
  }
}

}  // namespace troupe::sdk
