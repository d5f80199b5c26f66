/// What the shared command support knows about this run of the program.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace troupe::cli {

inline constexpr std::chrono::seconds wait_notice_delay{1};

struct invocation {
  std::atomic<bool> has_timeout_option = false;
  /// The session timeout that the server has granted, if it is less than requested; or else zero.
  std::atomic<std::int64_t> shortened_timeout_ms = 0;
  /// `troupe shell` reads its commands from stdin.
  std::atomic<bool> is_shell = false;
  std::atomic<bool> has_stdin_ended = false;
  std::atomic<bool> prints_json = false;
  /// The client certificate is the administrator's from TROUPE_SECURITY_DIR, and was not named.
  std::atomic<bool> has_implicit_certificate = false;
  /// A session was opened. The `reconnector` explains later waits for a server.
  std::atomic<bool> has_connected = false;
  /// The running command has `--max-wait`, and has not created a `wait_notice` yet.
  std::atomic<bool> needs_wait_notice = false;

  [[nodiscard]] bool explains_waits() const;
  /// A command calls this before it waits, or holds something in its session. Other commands use
  /// `--timeout` only as the time allowed to connect.
  /// @throws usage_error if the server has granted less than `--timeout`.
  void refuse_shortened_timeout() const;
};

invocation& this_invocation();

/// Whether a command prints its single value without a line break after it: `data` is binary, and
/// goes to a file or a pipe.
[[nodiscard]] bool prints_exact_bytes(std::string_view data);

}  // namespace troupe::cli
