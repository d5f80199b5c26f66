#include "actors/gateway/http/api/host_calls.hpp"

#include <variant>

namespace troupe::http {

host_calls::call::call(host_calls& owner, role::api::request request)
    : owner_(owner), key_{owner.next_.component, owner.next_.number++},
      is_watch_(std::holds_alternative<role::api::watch>(request.action)) {
  owner_.calls_.emplace(key_.number, this);
  request.from = owner_.self_;
  request.key = key_;
  owner_.host_.send(std::move(request));
}

host_calls::call::~call() {
  owner_.calls_.erase(key_.number);
  if (is_watch_ || is_aborted_ || !reply) owner_.host_.send(role::api::cancel{key_});
}

kj::Promise<void> host_calls::call::ready(sdk::timers& timers, nanoseconds timeout) {
  if (reply) return kj::READY_NOW;
  auto pair = kj::newPromiseAndFulfiller<void>();
  waiter_ = kj::mv(pair.fulfiller);
  timeout_ = timers.after(timeout, [this] { waiter_->fulfill(); });
  return kj::mv(pair.promise);
}

void host_calls::call::acknowledge(std::size_t bytes) {
  if (bytes > 0) owner_.host_.send(role::api::changes_sent{key_, bytes});
}

void host_calls::call::abort(role::api::reply error) {
  if (reply) return;
  is_aborted_ = true;
  error.number = key_.number;
  owner_.on(error);
}

void host_calls::on(role::api::reply& message) {
  const auto found = calls_.find(message.number);
  if (found == calls_.end() || found->second->reply) return;
  found->second->reply = std::move(message);
  if (found->second->waiter_.get()) found->second->waiter_->fulfill();
}

void host_calls::on(role::api::changes& message) {
  const auto found = calls_.find(message.number);
  if (found == calls_.end() || found->second->is_aborted_) return;
  found->second->on_changes(message);
  if (found->second->waiter_.get()) found->second->waiter_->fulfill();
}

void host_calls::end_watches() {
  for (const auto& [number, request] : calls_) {
    if (!request->is_watch_) continue;
    role::api::reply stopping{number, error_code::not_leader,
                              "this member is stopping; retry later, or use another member"};
    on(stopping);
  }
}

}  // namespace troupe::http
