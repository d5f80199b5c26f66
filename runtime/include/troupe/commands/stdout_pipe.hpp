/// Tells a command whether the reader of its stdout has taken what it has printed.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <csignal>
#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::cli {

/// A write to a pipe succeeds although the reader may never take the bytes, and a reader such as
/// `head` takes all that it finds and discards the excess. A command that commits what it prints
/// therefore prints one message, and waits until the pipe is empty.
///
/// If stdout is a pipe, the object ignores SIGPIPE and shrinks the pipe, until it is destroyed.
/// Any other stdout counts as taken at once.
class stdout_pipe {
public:
  enum class state : std::uint8_t {
    taken,      ///< The pipe is empty.
    unread,     ///< The reader may still take the rest.
    abandoned,  ///< The reader has closed the pipe, and has left bytes in it.
  };

  stdout_pipe();
  ~stdout_pipe() noexcept;
  stdout_pipe(const stdout_pipe&) = delete;
  stdout_pipe& operator=(const stdout_pipe&) = delete;

  /// Waits at most for `timeout` while the state is `unread`.
  [[nodiscard]] state wait(milliseconds timeout) const;
  /// Whether the reader has closed the pipe, so that a write would fail.
  [[nodiscard]] bool is_closed() const;

private:
  const int capacity_before_;  ///< Negative if stdout is no pipe.
  struct sigaction sigpipe_before_{};
};

}  // namespace troupe::cli
