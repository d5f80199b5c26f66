/// Bounds the watches and the calls that may wait, each of which keeps a connection busy.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/api.hpp>
#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>
#include <troupe/sdk/recent_refusals.hpp>

#include "actors/gateway/http/api/message.hpp"
#include "actors/gateway/http/core/waiting_slots.hpp"

namespace troupe::http {

/// Only a recipe knows whether a call has to wait. When all slots are taken, a call therefore
/// starts without one, and needs one only if it is still unanswered after `grace_time`. Running it
/// with a wait of zero instead would change its meaning: a forced revocation, for example, would
/// act at once.
class waiting_requests {
public:
  static constexpr std::chrono::seconds grace_time{1};

  /// Holds the place of one request until it is destroyed.
  class place {
  public:
    /// `abort` must end the running request with the given reply, in a later event.
    /// @throws api_error with status 429 if the request must not start.
    place(waiting_requests& all, const api_request& request, const api_plan& plan,
          std::function<void(role::api::reply)> abort);
    ~place();
    place(const place&) = delete;
    place& operator=(const place&) = delete;

  private:
    bool take_slot();
    void end_grace();
    void evict();

    waiting_requests& all_;
    const bool is_watch_;
    const waiting_slots::holder holder_;
    const std::function<void(role::api::reply)> abort_;
    std::optional<waiting_slots::ticket> slot_;
    bool in_grace_ = false;  ///< The request counts in `waiting_requests::in_grace_`.
    sdk::timer grace_timer_;
  };

  waiting_requests(std::size_t max_slots, sdk::ports& ports, sdk::metrics& metrics);

  /// Requests beyond a lowered limit stay.
  void set_limit(std::size_t max_slots) noexcept { max_slots_ = max_slots; }
  /// Adds status facts.
  void report(std::vector<std::pair<std::string, std::string>>& facts) const;
  [[nodiscard]] std::size_t size() const noexcept { return slots_.size() + in_grace_; }

private:
  /// Counts and logs a refusal, and returns its reason.
  std::string refuse(const std::string& client);

  std::size_t max_slots_;
  sdk::ports& ports_;
  waiting_slots slots_;
  std::size_t in_grace_ = 0;  ///< The calls that run without a slot.
  const sdk::counter refusals_;
  sdk::recent_refusals recent_;
  sdk::log_budget lines_{1, std::chrono::seconds{10}};
};

}  // namespace troupe::http
