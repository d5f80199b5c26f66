#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include <troupe/client/blocking_client.hpp>

namespace troupe::tasks::detail {

using wait_clock = std::chrono::steady_clock;
/// Without a value, there is no limit.
using call_deadline = std::optional<wait_clock::time_point>;

inline constexpr milliseconds outage_pause{250};

inline call_error error_of(client::fault kind, std::string message) {
  return to_call_error(client::problem{.what = kind, .text = std::move(message)});
}

inline call_error closed_error() {
  return error_of(client::fault::session_lost, "the job_client is closed");
}

/// Whether the request may have taken effect.
inline bool is_in_doubt(const call_error& error) {
  using client::fault;
  return error.is(fault::connection_lost) || error.is(fault::session_lost) ||
         error.is(fault::session_expired) || error.is(fault::no_answer);
}

/// Calls one mount in a session, and opens a new session when that is lost. Threads may share it.
class renewed_session {
public:
  renewed_session(client::settings settings, std::string mount)
      : settings_(std::move(settings)), mount_(std::move(mount)) {}

  /// At the deadline, the call fails with `fault::no_answer`. Without a `request_id`, the session
  /// chooses one.
  template <recipe_request Request>
  call_result<result_for<Request>> call(Request request, call_deadline deadline = {},
                                        std::uint64_t request_id = 0) {
    request.mount = mount_;
    auto encoded = request_traits<Request>::encode(request);
    if (!encoded) return encoded.error();
    if (request_id != 0) encoded->params = params_for_attempt(*encoded, request_id, encoded->wait);
    const auto results = send(*encoded, deadline);
    if (!results) return results.error();
    return request_traits<Request>::decode(*results);
  }

  /// Waits for a connection, by default for the session timeout.
  [[nodiscard]] std::optional<call_error> connect(call_deadline deadline);

  /// Whether a later attempt can succeed.
  [[nodiscard]] bool is_outage(const call_error& error) const {
    return !is_closed_ && (is_in_doubt(error) || error.is(client::fault::throttled) ||
                           error.is(client::fault::not_leader));
  }

  void close();

private:
  /// Returns null after `close`.
  std::pair<std::shared_ptr<blocking_client>, client::session_state> current();
  call_result<blob> send(const encoded_call& request, call_deadline deadline);

  const client::settings settings_;
  const std::string mount_;
  std::mutex mutex_;
  std::atomic<bool> is_closed_{false};
  std::shared_ptr<blocking_client> session_;
};

}  // namespace troupe::tasks::detail
