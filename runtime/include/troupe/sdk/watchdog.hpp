/// Who notices that code of a plugin hangs.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <troupe/base/decision.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::sdk {

/// Code that hangs holds up everybody on its reactor and cannot be stopped, so a thread of its own,
/// by the machine's clock, says whose fault it is. The thread begins with the first thing that is
/// watched. It looks several times in the course of the limit and believes only what it saw each
/// time: a process that was stopped as a whole (SIGSTOP) is nobody's fault. One thing at a time.
class watchdog {
public:
  /// Gets what `watched` was given.
  using barker = std::function<void(const std::string& name, const call_identity& asked_by)>;

  /// `bark` is called on the watchdog's thread, once for each thing that takes longer than `limit`;
  /// it may end the process. Zero: nobody watches.
  watchdog(std::chrono::nanoseconds limit, barker bark) : limit_(limit), bark_(std::move(bark)) {}
  ~watchdog();
  watchdog(const watchdog&) = delete;
  watchdog& operator=(const watchdog&) = delete;

  /// While it lives, what has this name runs, for this call.
  class watched {
  public:
    watched(watchdog& by, std::string_view name, const call_identity& asked_by = {}) : by_(by) {
      by_.begin(name, asked_by);
    }
    ~watched() { by_.end(); }
    watched(const watched&) = delete;
    watched& operator=(const watched&) = delete;

  private:
    watchdog& by_;
  };

  /// What runs is for this call from now on.
  void is_for(const call_identity& asked_by);

  /// For a `barker`: nothing else can stop what hangs, and as long as it does, this server answers
  /// nobody. Logs `event` with what it is `about`, and what to do.
  /// @param limit what people call the option that sets the limit.
  [[noreturn]] static void end_process(std::string_view event, std::vector<log::field> about,
                                       std::string_view limit);

private:
  void begin(std::string_view name, const call_identity& asked_by);
  void end();
  void work();

  const std::chrono::nanoseconds limit_;
  const barker bark_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool running_ = false;      ///< something that was not barked at
  std::uint64_t number_ = 0;  ///< of what runs, or ran last
  std::string name_;
  call_identity asked_by_;
  bool idle_ = false;  ///< the thread sleeps until something runs
  bool over_ = false;
  std::thread thread_;
};

}  // namespace troupe::sdk
