/// The pauses, the deadline and the messages of a client that outlasts its sessions
/// (docs/use/long-running.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/backoff.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/time.hpp>

namespace troupe::client {

/// An outage lasts from the loss of a session until the next one is open. The class does no I/O:
/// each event returns a message for the user, or an empty string if it has no news.
class outage_tracker {
public:
  /// @param max_outage is empty for no limit.
  explicit outage_tracker(std::optional<nanoseconds> max_outage) : max_outage_(max_outage) {}

  /// The session is lost, or an attempt to open a new one has failed.
  [[nodiscard]] std::string session_failed(const std::string& reason, monotonic_time now) {
    if (!began_) began_ = now;
    return unless_repeated("reconnecting: " + reason);
  }
  [[nodiscard]] std::string session_opened(monotonic_time now) {
    const auto began = std::exchange(began_, std::nullopt);
    if (!began) return {};
    call_succeeded();
    return "reconnected after " + duration_text(std::chrono::round<milliseconds>(now - *began));
  }
  /// A call has failed in a live session, and will be repeated. This begins no outage.
  [[nodiscard]] std::string call_failed(const std::string& reason) {
    return unless_repeated("retrying: " + reason);
  }
  void call_succeeded() {
    last_message_.clear();
    pauses_.succeeded();
  }

  /// Returns the pause before the next attempt. `random` decides its jitter.
  [[nodiscard]] nanoseconds next_pause(std::uint64_t random) { return pauses_.next(random); }
  [[nodiscard]] bool is_in_outage() const { return began_.has_value(); }
  /// When the client must stop waiting. Empty without an outage, or without a limit.
  [[nodiscard]] std::optional<monotonic_time> deadline() const {
    if (!began_ || !max_outage_) return std::nullopt;
    return *began_ + *max_outage_;
  }
  /// The message for a deadline that has passed.
  [[nodiscard]] std::string expiry_message() const {
    return formatted(
        "no session for {}, which is the limit of --max-outage; check the servers with `troupe "
        "status`",
        duration_text(std::chrono::ceil<milliseconds>(max_outage_.value_or(nanoseconds{0}))));
  }

private:
  static std::string duration_text(milliseconds length) {
    if (length < std::chrono::seconds{1}) return std::to_string(length.count()) + "ms";
    return std::to_string(std::chrono::round<std::chrono::seconds>(length).count()) + "s";
  }
  std::string unless_repeated(const std::string& message) {
    return std::exchange(last_message_, message) == message ? std::string{} : message;
  }

  const std::optional<nanoseconds> max_outage_;
  std::optional<monotonic_time> began_;  ///< The start of the current outage.
  std::string last_message_;             ///< Of a failure since the last success.
  backoff pauses_{std::chrono::seconds{1}};
};

}  // namespace troupe::client
