#include "actors/gateway/http/api/input_budget.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::http {

input_budget::reservation::reservation(input_budget& budget, const std::string& client,
                                       std::size_t bytes, std::function<void()> on_grant)
    : budget_(budget), client_(budget.clients_.try_emplace(client).first), bytes_(bytes) {
  ++client_->second.reservations;
  budget_.waiting_.push_back(this);
  budget_.grant_waiting();
  on_grant_ = std::move(on_grant);
}

input_budget::reservation::~reservation() noexcept {
  if (budget_.waiting_.remove(this) == 0) {
    TROUPE_CHECK(client_->second.bytes >= bytes_,
                 "a client's reserved bytes include each of its reservations");
    client_->second.bytes -= bytes_;
    budget_.held_ -= bytes_;
  }
  if (--client_->second.reservations == 0) budget_.clients_.erase(client_);
  budget_.grant_waiting();
}

void input_budget::grant_waiting() {
  for (;;) {
    reservation* next = nullptr;
    for (auto* const candidate : waiting_) {
      const auto used = candidate->client_->second.bytes;
      if (used > 0 && used + candidate->bytes_ > limit_ / 2) continue;
      if (!next || used < next->client_->second.bytes) next = candidate;
    }
    if (!next || (held_ > 0 && held_ + next->bytes_ > limit_)) return;
    waiting_.remove(next);
    held_ += next->bytes_;
    next->client_->second.bytes += next->bytes_;
    next->is_granted_ = true;
    if (next->on_grant_) next->on_grant_();
  }
}

}  // namespace troupe::http
