#include "actors/gateway/http/api/waiting_requests.hpp"

#include <algorithm>
#include <cstdint>
#include <variant>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/client_info.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/gateway/http/api/headers.hpp"

namespace troupe::http {
namespace {

/// Programs at one address differ in their sessions. Without a session, the kind of request and
/// the name of the program are the only evidence.
waiting_slots::holder slot_holder_of(const api_request& request, bool is_watch) {
  auto client = charged_client(request.caller.all);
  if (const auto token = session_of(request.headers))
    return {std::move(client), to_string(token->session)};
  const auto program = shown_client_name(request.headers.user_agent.value_or(""));
  return {std::move(client), (is_watch ? "watch " : "call ") + program};
}

}  // namespace

waiting_requests::place::place(waiting_requests& all, const api_request& request,
                               const api_plan& plan, std::function<void(role::api::reply)> abort)
    : all_(all), is_watch_(std::holds_alternative<role::api::watch>(plan.action)),
      holder_(slot_holder_of(request, is_watch_)), abort_(std::move(abort)) {
  const auto limit = all_.max_slots_;
  // Half of the connections that the slots leave free.
  const auto max_in_grace = std::max<std::size_t>(limit / 6, 1);
  if (!is_watch_ && all_.slots_.size() >= limit && all_.in_grace_ < max_in_grace) {
    if (plan.wait > grace_time)
      grace_timer_ = all_.ports_.timers.after(grace_time, [this] { end_grace(); });
    in_grace_ = true;
    ++all_.in_grace_;
  } else if (!take_slot()) {
    const auto reason = "this attempt was not executed: " + all_.refuse(holder_.client);
    throw api_error{429, "throttled", reason, {}, limit, limit + 1};
  }
}

waiting_requests::place::~place() {
  if (slot_) all_.slots_.release(*slot_);
  if (in_grace_) --all_.in_grace_;
}

bool waiting_requests::place::take_slot() {
  slot_ = all_.slots_.take(holder_, all_.max_slots_, [this] { evict(); });
  return slot_.has_value();
}

void waiting_requests::place::end_grace() {
  in_grace_ = false;
  --all_.in_grace_;
  if (!take_slot()) evict();
}

/// The recipe may grant a call while its cancellation is on the way, so the outcome is unknown.
void waiting_requests::place::evict() {
  role::api::reply ended;
  ended.error = is_watch_ ? error_code::throttled : error_code::operation_timeout;
  ended.reason = is_watch_ ? "the watch was ended: "
                           : "the call was cancelled, and may have taken effect before that: ";
  ended.reason += all_.refuse(holder_.client);
  ended.about.limit = all_.max_slots_;
  abort_(std::move(ended));
}

waiting_requests::waiting_requests(std::size_t max_slots, sdk::ports& ports, sdk::metrics& metrics)
    : max_slots_(max_slots), ports_(ports),
      refusals_(metrics.counter("troupe_http_waiting_refused_total",
                                "Watches and waiting calls that were refused or ended because "
                                "their client had its share of the waiting slots.")) {}

std::string waiting_requests::refuse(const std::string& client) {
  const auto now = ports_.clock.now();
  refusals_.add();
  recent_.add(now, client);
  if (lines_.take(now)) {
    sdk::log::warning("waiting_refused",
                      {{"client", client},
                       {"slots", std::uint64_t{max_slots_}},
                       {"recent_refusals", recent_.count(now)},
                       {"do", "make the client open fewer watches and waiting calls, or raise "
                              "max_connections of gateway.http"}});
  }
  return formatted(
      "all {} slots for watches and waiting calls (three quarters of max_connections) are taken, "
      "and {} has its share; retry later, or raise that option of gateway.http",
      max_slots_, client);
}

void waiting_requests::report(std::vector<std::pair<std::string, std::string>>& facts) const {
  const auto recent = recent_.count(ports_.clock.now());
  if (recent == 0) return;
  facts.emplace_back("waiting_refusals_recent", std::to_string(recent));
  facts.emplace_back("largest_waiter", recent_.last_client());
}

}  // namespace troupe::http
