/// The API's requests to its host, as promises.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include <kj/async.h>

#include <troupe/roles/api.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::http {

/// Routes the host's messages to the requests in progress.
class host_calls {
public:
  /// One request. Destroying it cancels the request. It must not outlive `host_calls`.
  class call {
  public:
    /// Sets the sender and the key of `request`, and sends it.
    call(host_calls& owner, role::api::request request);
    ~call();
    call(const call&) = delete;
    call& operator=(const call&) = delete;

    /// Resolves when `reply` has a value, after the next call of `on_changes`, or after `timeout`.
    kj::Promise<void> ready(sdk::timers& timers, nanoseconds timeout);
    void acknowledge(std::size_t bytes);
    /// Takes `error` as the reply, unless the host has answered. Destruction still cancels.
    void abort(role::api::reply error);

    std::optional<role::api::reply> reply;
    /// A watch must set it. The host pauses a watch whose changes are unacknowledged.
    std::function<void(const role::api::changes&)> on_changes;

  private:
    friend class host_calls;
    host_calls& owner_;
    const role::api::request_key key_;
    const bool is_watch_;
    bool is_aborted_ = false;
    kj::Own<kj::PromiseFulfiller<void>> waiter_;
    sdk::timer timeout_;  ///< Fulfils `waiter_`.
  };

  /// `first` must be higher than every key of an earlier instance of the component.
  host_calls(role::api::host host, role::api::client self, role::api::request_key first)
      : host_(std::move(host)), self_(std::move(self)), next_(first) {}

  void on(role::api::reply& message);
  void on(role::api::changes& message);
  /// Ends every watch with an error that tells its client to use another member.
  void end_watches();
  [[nodiscard]] bool has_host() const noexcept { return static_cast<bool>(host_); }

private:
  const role::api::host host_;
  const role::api::client self_;
  role::api::request_key next_;
  std::map<std::uint64_t, call*> calls_;
};

}  // namespace troupe::http
