#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include <troupe/client/blocking_client.hpp>

namespace troupe::tasks::detail {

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

  template <recipe_request Request>
  call_result<result_for<Request>> call(Request request) {
    const auto session = current();
    if (!session) return closed_error();
    request.mount = mount_;
    auto reply = session->call(request);
    // Only rejected credentials lose a session before it has opened.
    if (!reply && session->state() == client::session_state::lost && session->id().value == 0)
      return error_of(client::fault::auth_failed, reply.error().message);
    return reply;
  }

  /// Whether a later attempt can succeed.
  [[nodiscard]] bool is_outage(const call_error& error) const {
    return !is_closed_ && (is_in_doubt(error) || error.is(client::fault::throttled) ||
                           error.is(client::fault::not_leader));
  }

  void close() {
    const std::lock_guard lock{mutex_};
    if (!is_closed_.exchange(true) && session_) session_->close();
  }

private:
  std::shared_ptr<blocking_client> current() {
    const std::lock_guard lock{mutex_};
    if (is_closed_) return nullptr;
    if (!session_ || session_->state() == client::session_state::lost)
      session_ = std::make_shared<blocking_client>(settings_);
    return session_;
  }

  const client::settings settings_;
  const std::string mount_;
  std::mutex mutex_;
  std::atomic<bool> is_closed_{false};
  std::shared_ptr<blocking_client> session_;
};

}  // namespace troupe::tasks::detail
