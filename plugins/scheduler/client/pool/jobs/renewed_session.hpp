#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include <troupe/client/blocking_transport.hpp>

namespace troupe::tasks::detail {

using client::call_limit;
using wait_clock = std::chrono::steady_clock;
/// Without a value, there is no limit.
using call_deadline = std::optional<wait_clock::time_point>;

inline constexpr milliseconds outage_pause{250};

inline call_error error_of(client::fault kind, std::string message) {
  return to_call_error(client::problem{.what = kind, .text = std::move(message)});
}

inline call_error closed_error() {
  return error_of(client::fault::session_lost,
                  "the job's session has ended with its embedded deployment; start that again");
}

/// Whether the request may have taken effect.
inline bool is_in_doubt(const call_error& error) {
  using client::fault;
  return error.is(fault::connection_lost) || error.is(fault::session_lost) ||
         error.is(fault::session_expired) || error.is(fault::no_answer) ||
         error.is(fault::cancelled);
}

/// Calls one mount in a session, and opens a new session when that is lost. Threads may share it.
class renewed_session {
public:
  renewed_session(endpoint servers, std::string mount)
      : servers_(std::move(servers)), mount_(std::move(mount)) {}

  /// Without a `request_id`, the session chooses one.
  template <recipe_request Request>
  call_result<result_for<Request>> call(Request request, const call_limit& limit = {},
                                        std::uint64_t request_id = 0) {
    request.mount = mount_;
    auto encoded = request_traits<Request>::encode(request);
    if (!encoded) return encoded.error();
    if (request_id != 0) encoded->params = params_for_attempt(*encoded, request_id, encoded->wait);
    const auto results = send(*encoded, limit);
    if (!results) return results.error();
    return request_traits<Request>::decode(*results);
  }

  /// Waits for a connection, by default for the session timeout.
  [[nodiscard]] std::optional<call_error> connect(const call_limit& limit);

  /// Whether a later attempt can succeed.
  [[nodiscard]] bool is_outage(const call_error& error) const {
    if (is_over() || error.is(client::fault::cancelled)) return false;
    return is_in_doubt(error) || error.is(client::fault::throttled) ||
           error.is(client::fault::not_leader);
  }

  void close();

private:
  [[nodiscard]] bool is_over() const { return is_closed_ || servers_.has_ended(); }
  /// Returns null if `is_over`.
  std::pair<std::shared_ptr<client::blocking_transport>, client::session_state> current();
  call_result<blob> send(const encoded_call& request, const call_limit& limit);

  const endpoint servers_;
  const std::string mount_;
  std::mutex mutex_;
  std::atomic<bool> is_closed_{false};
  std::shared_ptr<client::blocking_transport> session_;
};

}  // namespace troupe::tasks::detail
