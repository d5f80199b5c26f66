#include "runtime/server/embed/session/session_actor.hpp"

#include <chrono>
#include <exception>
#include <string>
#include <utility>
#include <variant>

#include <caf/send.hpp>
#include <caf/system_messages.hpp>

#include "runtime/server/embed/engine.hpp"
#include "runtime/server/embed/session/relayed_requests.hpp"
#include "runtime/server/embed/session/request_registry.hpp"

namespace troupe::actor_api {
namespace {

/// A close waits so long for requests without a wait, such as a last acknowledgement.
constexpr std::chrono::seconds max_drain_time{5};

std::optional<std::uint64_t> relayed_id(const adapter::unmatched_message& message) {
  if (*message.type == typeid(relayed<tree_call>))
    return static_cast<const relayed<tree_call>*>(message.value)->id;
  if (*message.type == typeid(relayed<encoded_call>))
    return static_cast<const relayed<encoded_call>*>(message.value)->id;
  return std::nullopt;
}

}  // namespace

session_actor::session_actor(caf::actor_config& config, sdk::reactor_unit& home,
                             sdk::timers& timers, caf::actor owner, std::size_t max_waiting,
                             transport_factory make_transport)
    : sdk::pinned_actor(config, home, 0, {}), timers_(timers), owner_(std::move(owner)),
      monitors_(*this, owner_.address()), max_waiting_(max_waiting),
      make_transport_(std::move(make_transport)) {}

caf::behavior session_actor::make_behavior() {
  keep_alive_ = caf::actor_cast<caf::strong_actor_ptr>(this);
  transport_ = std::exchange(make_transport_, nullptr)(*this, *this);
  subscriptions_.emplace(
      *this, monitors_,
      subscription_table::services{
          .next_id = [this] { return next_id_++; },
          .call = [this](std::uint64_t id,
                         encoded_call&& call) { transport_->call(id, std::move(call)); },
          .cancel = [this](std::uint64_t id) { transport_->cancel(id); },
          .after =
              [this](milliseconds delay, std::function<void()> action) {
                return timers_.after(delay, std::move(action));
              }});
  adapter::set_fallback(*this, [this](const auto& message) { return on_request(message); });
  set_exception_handler([this](std::exception_ptr&) {
    const auto reason = session_lost_error(
        "a request's codec or the session has thrown an exception; report this as a bug");
    on_lost(reason);
    return to_caf_error(reason);
  });
  set_error_handler([](const caf::error&) { /* A stray error concerns only its sender. */ });
  set_exit_handler([this](const caf::exit_msg& exit) {
    if (current_sender() || exit.reason != embed::deployment_ended) return begin_close();
    // The reactor is about to end, so there is no time for a close or for `session_finished`.
    on_lost(session_lost_error("the deployment has ended; spawn a new session on a running one"));
    quit(exit_reason_);
  });
  set_down_handler([this](const caf::down_msg& down) {
    if (down.source == owner_.address()) return begin_close();
    subscriptions_->remove_subscriber(down.source);
    cancel_calls_of(down.source);
    transport_->on_down(down.source);
  });
  monitor(owner_);
  return transport_->start().or_else(caf::message_handler{
      [this](const session_info&) { on_info_request(); },
      [this](const close_session&) { on_close_request(); },
      [this](const unsubscribe& request) {
        subscriptions_->remove(request.id);
        return unsubscribe_result{};
      },
      [this](const cancel_relayed& cancel) {
        transport_->cancel(cancel.id);
        on_call_answer(cancel.id, call_error{.message = "cancelled"});
      },
      [this](const session_finished&) { quit(exit_reason_); },
  });
}

void session_actor::on_exit() {
  if (transport_)
    on_lost(session_lost_error("the session's actor was killed; spawn a new session"));
  drain_deadline_.reset();
  subscriptions_.reset();
  transport_.reset();
  demonitor(owner_.address());
  owner_ = nullptr;
  keep_alive_ = nullptr;
}

// Requests.

caf::error session_actor::refusal() const {
  if (phase_ != phase::active) return to_caf_error(end_reason_);
  const auto waiting = requests_.size() + info_requests_.size() + subscriptions_->size();
  if (waiting < max_waiting_) return {};
  return to_caf_error(to_call_error(
      {.what = client::fault::too_many_waiting, .limit = max_waiting_, .size = waiting + 1}));
}

caf::error session_actor::on_request(const adapter::unmatched_message& message) {
  const auto* const codec = message.type ? find_codec(*message.type) : nullptr;
  if (!codec) {
    return caf::make_error(caf::sec::unexpected_message,
                           "a Troupe session takes request structs, not " + message.describe());
  }
  if (auto error = refusal()) return error;
  const auto id = relayed_id(message).value_or(next_id_++);
  if (const auto* const tree = std::get_if<tree_codec>(codec)) {
    auto call = tree->encode(message.value);
    requests_.emplace_hint(requests_.end(), id, pending_request{make_response_promise(), codec});
    transport_->submit(id, std::move(call));
  } else if (const auto* const recipe = std::get_if<recipe_codec>(codec)) {
    auto call = recipe->encode(message.value);
    if (!call) return to_caf_error(call.error());
    subscriptions_->on_request(*message.type, message.value);
    const bool may_wait = call->wait.count() != 0;
    // The promise takes the sender out of the current message, so this comes first.
    auto requester = may_wait ? monitor_requester(id) : caf::actor_addr{};
    requests_.emplace_hint(
        requests_.end(), id,
        pending_request{make_response_promise(), codec, may_wait, std::move(requester)});
    transport_->call(id, *std::move(call));
  } else if (auto subscriber = caf::actor_cast<caf::actor>(current_sender())) {
    auto logic = std::get<subscription_factory>(*codec).create(message.value);
    make_response_promise().deliver(subscribed{id});
    subscriptions_->add(id, std::move(logic), std::move(subscriber));
  }
  return {};
}

caf::actor_addr session_actor::monitor_requester(std::uint64_t id) {
  // An actor that uses `send` and quits still expects its call to take effect.
  if (!current_message_id().is_request()) return {};
  const auto sender = caf::actor_cast<caf::actor>(current_sender());
  if (!sender || sender == owner_) return {};
  calls_by_requester_[sender.address()].insert(id);
  monitors_.add(sender);
  return sender.address();
}

void session_actor::forget_requester(std::uint64_t id, const pending_request& request) {
  if (!request.requester) return;
  const auto calls = calls_by_requester_.find(request.requester);
  calls->second.erase(id);
  if (calls->second.empty()) calls_by_requester_.erase(calls);
  monitors_.remove(request.requester);
}

void session_actor::cancel_calls_of(const caf::actor_addr& requester) {
  while (calls_by_requester_.contains(requester)) {
    const auto id = *calls_by_requester_.at(requester).begin();
    transport_->cancel(id);
    forget_requester(id, requests_.extract(id).mapped());
  }
}

void session_actor::on_info_request() {
  auto promise = make_response_promise();
  if (auto error = refusal())
    promise.deliver(std::move(error));
  else if (info_)
    promise.deliver(*info_);
  else
    info_requests_.push_back(std::move(promise));
}

void session_actor::on_tree_answer(std::uint64_t id, client::answer&& answer) {
  complete(id,
           [&](const request_codec& codec) { return std::get<tree_codec>(codec).decode(answer); });
}

void session_actor::on_call_answer(std::uint64_t id, call_result<blob>&& answer) {
  if (!requests_.contains(id)) return subscriptions_->on_answer(id, answer);
  complete(id, [&](const request_codec& codec) -> call_result<caf::message> {
    if (!answer) return answer.error();
    return std::get<recipe_codec>(codec).decode(*answer);
  });
}

template <class Decode>
void session_actor::complete(std::uint64_t id, const Decode& decode) {
  auto entry = requests_.extract(id);
  if (!entry) return;
  auto& request = entry.mapped();
  forget_requester(id, request);
  if (auto outcome = decode(*request.codec))
    request.promise.deliver(*std::move(outcome));
  else
    request.promise.deliver(to_caf_error(outcome.error()));
  close_if_drained();
}

// The session's life.

void session_actor::on_opened(session_id id, milliseconds timeout) {
  info_ = session_info_result{id, timeout};
  for (auto& promise : std::exchange(info_requests_, {}))
    promise.deliver(*info_);
}

void session_actor::on_event(const client::event& event) {
  if (phase_ == phase::active)
    caf::anon_send(owner_, watch_event{event.kind, event.path, event.zxid});
}

void session_actor::on_close_request() {
  auto promise = make_response_promise();
  if (phase_ == phase::ended) return promise.deliver(to_caf_error(end_reason_));
  close_requests_.push_back(std::move(promise));
  begin_close();
}

void session_actor::begin_close() {
  if (phase_ != phase::active) return;
  phase_ = phase::draining;
  end_reason_ = session_lost_error("the session is closed; spawn a new one");
  subscriptions_->remove_subscriber(owner_.address());
  subscriptions_->end_all(end_reason_);
  cancel_requests([](const pending_request& request) { return request.may_wait; });
  if (!requests_.empty()) {
    drain_deadline_ = timers_.after(max_drain_time, [this] {
      cancel_requests();
      close_if_drained();
    });
  }
  close_if_drained();
}

void session_actor::close_if_drained() {
  if (phase_ != phase::draining || !requests_.empty()) return;
  phase_ = phase::closing;
  transport_->close();
}

void session_actor::cancel_requests(const request_filter& matches) {
  const auto error = to_caf_error(end_reason_);
  for (auto entry = requests_.begin(); entry != requests_.end();) {
    if (matches && !matches(entry->second)) {
      ++entry;
      continue;
    }
    transport_->cancel(entry->first);
    forget_requester(entry->first, entry->second);
    entry->second.promise.deliver(error);
    entry = requests_.erase(entry);
  }
}

void session_actor::on_lost(const call_error& reason) {
  const session_lost loss{address(), reason.message, reason.is(client::fault::auth_failed)};
  if (phase_ == phase::active) caf::anon_send(owner_, loss);
  end(session_lost_error(reason.message));
}

void session_actor::on_closed(const std::optional<call_error>& error) { end(error); }

void session_actor::end(const std::optional<call_error>& error) {
  const auto previous = std::exchange(phase_, phase::ended);
  if (previous == phase::ended) return;
  if (previous == phase::active) end_reason_ = *error;
  subscriptions_->end_all(end_reason_);
  cancel_requests();
  for (auto& promise : std::exchange(info_requests_, {}))
    promise.deliver(to_caf_error(end_reason_));
  for (auto& promise : std::exchange(close_requests_, {})) {
    if (error)
      promise.deliver(to_caf_error(*error));
    else
      promise.deliver(close_session_result{});
  }
  // A close that fails must not take linked actors with it.
  if (previous == phase::active) exit_reason_ = to_caf_error(end_reason_);
  self<handle<session_finished>>().send(session_finished{});
}

}  // namespace troupe::actor_api
