/// The signals with which people end a program: SIGHUP, SIGINT, SIGQUIT and SIGTERM.
#pragma once

#include <signal.h>
#include <unistd.h>

#include <functional>
#include <thread>

#include <kj/io.h>

#include <troupe/commands/or_throw.hpp>

namespace troupe::cli {

/// While this exists they wait, and can be read from a descriptor. One that was not read takes
/// effect afterwards. Those that the program ignores, as under `nohup`, are left alone.
class ending_signals {
public:
  ending_signals();
  ~ending_signals();

  /// A signalfd.
  [[nodiscard]] int told() const noexcept { return told_.get(); }
  /// What the thread blocked before.
  [[nodiscard]] const sigset_t& before() const noexcept { return before_; }
  /// Returns one that has come to the calling process and was not read, or zero.
  [[nodiscard]] int pending() const;

private:
  const sigset_t taken_;
  const kj::AutoCloseFd told_;
  sigset_t before_{};
};

/// If one comes while this exists, `tidy` is called on another thread. The signal takes effect when
/// this goes, so `tidy` has to end what the calling thread waits for.
class before_ending {
public:
  explicit before_ending(std::function<void()> tidy);
  ~before_ending();

private:
  const ending_signals signals_;
  const kj::AutoCloseFd over_;
  std::thread thread_;
};

}  // namespace troupe::cli
