#include "monitoring/alerts.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <nlohmann/json.hpp>
#include <troupe/sdk/http_client.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

namespace scheduler {

namespace {

constexpr std::size_t most_waiting = 1'000;
constexpr std::size_t most_in_a_request = 100;
constexpr std::chrono::minutes longest_pause{1};
constexpr auto answer_limit = 10 * kj::SECONDS;

std::string alert_of(const std::string& mount, const notice& what) {
  nlohmann::ordered_json alert;
  auto& labels = alert["labels"];
  labels["alertname"] = what.event;
  // Alertmanager treats an empty label as an absent one.
  for (const auto& [name, value] : {std::pair{"mount", &mount}, std::pair{"job", &what.job},
                                    std::pair{"run", &what.run}, std::pair{"task", &what.task}})
    if (!value->empty()) labels[name] = *value;
  alert["annotations"]["summary"] = what.reason;
  if (!what.key.empty()) alert["annotations"]["key"] = what.key;
  return alert.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

troupe::sdk::counter alerts(const troupe::sdk::component_context& context, const char* outcome) {
  return context.metrics->counter(
      "scheduler_alerts_total", "Alerts by outcome: sent, or lost to a rejection or a full queue.",
      {{"outcome", outcome}});
}

/// All other refusals are about the request, and would be given to the same one again.
bool may_be_taken_later(kj::uint status) {
  constexpr kj::uint timeout = 408, too_many = 429;
  return status / 100 == 5 || status == timeout || status == too_many;
}

}  // namespace

alert_sender::alert_sender(std::string url, std::string mount,
                           const troupe::sdk::component_context& context)
    : url_(std::move(url)), mount_(std::move(mount)), ports_(context.ports),
      trusted_cas_(url_.starts_with("https://")
                       ? troupe::sdk::load_trusted_cas(context.options, "alerts_ca_file")
                       : nullptr),
      sent_(alerts(context, "sent")), lost_(alerts(context, "lost")), pause_(longest_pause) {}

void alert_sender::tell(const notice& what) {
  if (waiting_.size() >= most_waiting) return lost_.add();
  waiting_.push_back(alert_of(mount_, what));
  if (std::exchange(sends_, true)) return;
  // Later, when all that one decision has found is here.
  sending_ = kj::evalLater([this] { return send_all(); }).eagerlyEvaluate(nullptr);
}

kj::Promise<void> alert_sender::send_all() {
  if (waiting_.empty()) {
    sends_ = false;
    return kj::READY_NOW;
  }
  const auto count = std::min(waiting_.size(), most_in_a_request);
  std::string text;
  for (std::size_t i = 0; i < count; ++i) {
    text += (i == 0 ? "[" : ",") + waiting_.front();
    waiting_.pop_front();
  }
  return insist(text + "]").then([this, count](bool taken) {
    (taken ? sent_ : lost_).add(count);
    return send_all();
  });
}

/// The same again, after a while. What is refused for good must not keep back all that comes later.
kj::Promise<bool> alert_sender::insist(std::string text) {
  auto posted = kj::evalNow([&] { return post(text); });
  return posted.then(
      [this](kj::uint status) -> kj::Promise<bool> {
        pause_.succeeded();
        fails_ = false;
        const bool taken = status / 100 == 2;
        if (!taken)
          troupe::sdk::log::warning("scheduler_alerts_refused",
                                    {{"mount", mount_},
                                     {"status", status},
                                     {"do", "check the receiver's URL and log"}});
        return taken;
      },
      [this, text = std::move(text)](kj::Exception&& why) mutable -> kj::Promise<bool> {
        if (!std::exchange(fails_, true))
          troupe::sdk::log::warning("scheduler_alerts_not_taken",
                                    {{"mount", mount_}, {"reason", troupe::sdk::reason_of(why)},
                                     {"do", "check the receiver and the option `alerts`"}});
        const auto pause = std::max<troupe::nanoseconds>(pause_.next(ports_.entropy.number()),
                                                         std::exchange(retry_after_, {}));
        return ports_.kj_timer.afterDelay(pause.count() * kj::NANOSECONDS)
            .then([this, text = std::move(text)]() mutable { return insist(std::move(text)); });
      });
}

/// By a connection of its own, so that the name is looked up each time.
kj::Promise<kj::uint> alert_sender::post(std::string text) {
  auto client = troupe::sdk::new_http_client(ports_, headers_, trusted_cas_);
  auto headers = troupe::sdk::request_headers(headers_);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
  auto body = std::make_unique<std::string>(std::move(text));
  auto request = client->request(kj::HttpMethod::POST, url_.c_str(), headers, body->size());
  auto written = request.body->write(body->data(), body->size());
  auto answered =
      written.attach(kj::mv(request.body), std::move(body))
          .then([answer = kj::mv(request.response)]() mutable { return kj::mv(answer); })
          .then([this](kj::HttpClient::Response&& answer) {
            retry_after_ = troupe::sdk::retry_after(*answer.headers, ports_.clock.wall());
            if (may_be_taken_later(answer.statusCode))
              kj::throwFatalException(
                  kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                kj::str("the receiver sent HTTP status ", answer.statusCode)});
            return answer.statusCode;
          });
  return ports_.kj_timer.timeoutAfter(answer_limit, answered.attach(kj::mv(client)));
}

}  // namespace scheduler
