/// The loss of a lock as a message to an actor (docs/use/cpp-client.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <typeinfo>
#include <utility>

#include <troupe/embed/session.hpp>
#include <troupe/recipes/lock.hpp>

namespace troupe::locks {

/// Subscribes the requester to the fate of a lock or leadership that its session holds. The
/// session's own `release` or `transfer` ends the subscription without a message.
struct monitor {
  std::string path = {};
  std::uint64_t token = 0;
  std::string mount = {};
};

/// The token no longer holds the lock: it was taken away, its znode was deleted, or the session has
/// ended. It is the subscription's last message.
struct lost {
  std::string path;
  std::uint64_t token = 0;
  std::string reason;
};

/// Another client asks the holder to release the lock. A later request is reported only if it is
/// the first with a deadline.
struct revoke_requested {
  std::string path;
  std::uint64_t token = 0;
  std::optional<milliseconds> time_left;  ///< Until the lock is taken away, if it will be.
};

}  // namespace troupe::locks

TROUPE_SESSION_MESSAGE(troupe::locks::lost);
TROUPE_SESSION_MESSAGE(troupe::locks::revoke_requested);

namespace troupe::locks {

/// Repeats `await_revoke`, which fails as soon as the lock is lost.
class monitor_subscription final : public subscription {
public:
  explicit monitor_subscription(monitor request) : request_(std::move(request)) {}

  call_result<encoded_call> next_call() override {
    return request_traits<await_revoke>::encode({.path = request_.path,
                                                 .token = request_.token,
                                                 .wait = wait_forever,
                                                 .mount = request_.mount});
  }

  call_result<step> on_answer(const call_result<blob>& answer) override {
    const auto revoked = answer ? request_traits<await_revoke>::decode(*answer) : answer.error();
    if (!revoked) return on_error(revoked.error());
    // From now on the call returns at once, so only polling finds the loss.
    step next{.pause = poll_interval};
    const auto time_left = revoked->left.count() >= 0 ? std::optional{revoked->left} : std::nullopt;
    if (time_left) next.pause = std::clamp(*time_left, min_poll_interval, poll_interval);
    if (!has_reported_ || (time_left && !has_reported_deadline_)) {
      next.messages.push_back(
          caf::make_message(revoke_requested{request_.path, request_.token, time_left}));
      has_reported_ = true;
      has_reported_deadline_ = time_left.has_value();
    }
    return next;
  }

  [[nodiscard]] bool is_ended_by(const std::type_info& type, const void* request) const override {
    return names_this_hold<release>(type, request) || names_this_hold<transfer>(type, request);
  }

private:
  static constexpr milliseconds poll_interval{250};
  static constexpr milliseconds min_poll_interval{10};

  [[nodiscard]] call_result<step> on_error(const call_error& error) const {
    if (error.is(refusal_kind::timed_out)) return step{};
    const bool is_lost = error.is(refusal_kind::not_held) || error.is(refusal_kind::session_lost) ||
                         error.is(client::fault::session_lost) ||
                         error.is(client::fault::session_expired);
    if (!is_lost) return error;
    return step{.messages = {caf::make_message(lost{request_.path, request_.token, error.message})},
                .is_last = true};
  }

  template <class Request>
  [[nodiscard]] bool names_this_hold(const std::type_info& type, const void* request) const {
    if (type != typeid(Request)) return false;
    const auto& typed = *static_cast<const Request*>(request);
    return typed.token == request_.token && typed.path == request_.path;
  }

  const monitor request_;
  bool has_reported_ = false;
  bool has_reported_deadline_ = false;
};

}  // namespace troupe::locks

template <>
struct troupe::subscription_traits<troupe::locks::monitor> {
  using type = locks::monitor_subscription;
  static constexpr bool needs_session = true;
};
