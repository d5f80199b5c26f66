/// Decides which requests of `roles/api.hpp` may start, and counts those in progress.
#pragma once

#include <cstddef>
#include <utility>
#include <variant>

#include <troupe/base/access_policy.hpp>
#include <troupe/roles/api.hpp>

#include "actors/gateway/rpc/limits.hpp"

namespace troupe::rpc {

class api_admission {
public:
  /// An admitted request. It counts against the limits until it is destroyed.
  class ticket {
  public:
    ticket(ticket&& other) noexcept
        : owner_(std::exchange(other.owner_, nullptr)), bytes_(other.bytes_),
          caller_(std::move(other.caller_)) {}
    ticket& operator=(ticket&&) = delete;
    ~ticket();

    [[nodiscard]] const identities& caller() const noexcept { return caller_; }

  private:
    friend class api_admission;
    ticket(api_admission& owner, std::size_t bytes, identities caller);

    api_admission* owner_;  ///< Null after a move.
    std::size_t bytes_;
    identities caller_;
  };

  /// `limits` outlives this object, and this object outlives its tickets.
  explicit api_admission(const link_limits& limits) : limits_(limits) {}
  api_admission(const api_admission&) = delete;
  api_admission& operator=(const api_admission&) = delete;

  /// Returns a ticket, or the error. It removes a session that the caller may not renew from a
  /// request that needs none.
  [[nodiscard]] std::variant<ticket, role::api::reply> admit(role::api::request& request,
                                                             const access_policy& policy);
  [[nodiscard]] std::size_t requests() const noexcept { return requests_; }

private:
  const link_limits& limits_;
  std::size_t requests_ = 0;
  std::size_t bytes_ = 0;
};

/// A session's password is enough for this action, which therefore needs no login.
[[nodiscard]] bool closes_own_session(const role::api::action& action);

}  // namespace troupe::rpc
