/// Explains why a command waits.
///
///     const wait_notice notice{client.at.err, "a message in the queue " + given.queue};
///     const auto results = client.call("take", params);
#pragma once

#include <functional>
#include <future>
#include <iosfwd>
#include <string>
#include <thread>

namespace troupe::cli {

/// If it still exists after a second, prints "waiting for SUBJECT", and that `--max-wait` limits
/// the wait. The parser gives that name to every option `--wait DURATION`. The line appears only if
/// stderr is a terminal or `--timeout` was given, so a cron job stays quiet.
class wait_notice {
public:
  wait_notice(std::ostream& err, const std::string& subject);
  /// `find_subject` runs on another thread, so it may use only the `native()` part of a session.
  /// If it throws, nothing is printed.
  wait_notice(std::ostream& err, std::function<std::string()> find_subject);
  ~wait_notice();
  wait_notice(const wait_notice&) = delete;
  wait_notice& operator=(const wait_notice&) = delete;

private:
  std::promise<void> ended_;
  std::thread thread_;
};

}  // namespace troupe::cli
