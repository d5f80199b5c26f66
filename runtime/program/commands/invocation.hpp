/// What the shared command support knows about this run of the program.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <iosfwd>
#include <string_view>

namespace troupe::cli {

inline constexpr std::chrono::seconds wait_notice_delay{1};

struct invocation {
  std::atomic<bool> has_timeout_option = false;
  /// The session timeout that the server has granted instead of the requested one, or else zero.
  std::atomic<std::int64_t> changed_timeout_ms = 0;
  /// `troupe shell` reads its commands from stdin.
  std::atomic<bool> is_shell = false;
  std::atomic<bool> has_stdin_ended = false;
  std::atomic<bool> prints_json = false;
  /// The client certificate is the administrator's from TROUPE_SECURITY_DIR, and was not named.
  std::atomic<bool> has_implicit_certificate = false;
  std::atomic<bool> has_warned_of_newline = false;
  /// A session was opened. The `reconnector` explains later waits for a server.
  std::atomic<bool> has_connected = false;
  /// The running command has `--max-wait`, and has not created a `wait_notice` yet.
  std::atomic<bool> needs_wait_notice = false;

  [[nodiscard]] bool explains_waits() const;
};

invocation& this_invocation();

/// Warns once if `data` is binary, and goes to a file or a pipe as a line of text.
void warn_of_added_newline(std::string_view data, std::ostream& err);

}  // namespace troupe::cli
