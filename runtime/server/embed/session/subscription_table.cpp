#include "runtime/server/embed/session/subscription_table.hpp"

#include <exception>
#include <string>
#include <utility>
#include <vector>

#include <caf/send.hpp>

#include <troupe/base/text.hpp>

namespace troupe::actor_api {
namespace {

constexpr milliseconds subscription_retry_delay{250};

bool is_temporary(client::fault kind) {
  using enum client::fault;
  return kind == throttled || kind == not_writable || kind == not_leader || kind == call_again ||
         kind == quarantined || kind == connection_lost || kind == no_answer;
}

/// Turns an exception of a recipe's code into the subscription's error.
template <class Function>
auto catching(Function function) -> decltype(function()) {
  try {
    return function();
  } catch (const std::exception& exception) {
    return call_error{
        .message =
            formatted("the subscription threw an exception: {}; report this to the recipe's author",
                      exception.what())};
  }
}

}  // namespace

subscription_table::subscription_table(caf::event_based_actor& self, monitor_counts& monitors,
                                       services actor)
    : self_(self), monitors_(monitors), actor_(std::move(actor)) {}

subscription_table::~subscription_table() {
  while (!entries_.empty())
    remove(entries_.begin()->first);
}

void subscription_table::add(std::uint64_t id, std::unique_ptr<subscription> logic,
                             caf::actor subscriber) {
  monitors_.add(subscriber);
  entries_.emplace(id, entry{std::move(logic), std::move(subscriber)});
  make_call(id);
}

void subscription_table::remove(std::uint64_t id) {
  const auto removed = entries_.extract(id);
  if (!removed) return;
  const auto call_id = removed.mapped().call_id;
  if (ids_by_call_.erase(call_id) > 0) actor_.cancel(call_id);
  monitors_.remove(removed.mapped().subscriber.address());
}

void subscription_table::remove_if(const std::function<bool(const entry&)>& matches) {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, active] : entries_)
    if (matches(active)) ids.push_back(id);
  for (const auto id : ids)
    remove(id);
}

void subscription_table::on_request(const std::type_info& type, const void* request) {
  if (entries_.empty()) return;
  remove_if([&](const entry& active) { return active.logic->is_ended_by(type, request); });
}

void subscription_table::remove_subscriber(const caf::actor_addr& subscriber) {
  remove_if([&](const entry& active) { return active.subscriber.address() == subscriber; });
}

void subscription_table::make_call(std::uint64_t id) {
  auto& active = entries_.at(id);
  auto call = catching([&] { return active.logic->next_call(); });
  if (!call) return fail(id, call.error());
  active.call_id = actor_.next_id();
  ids_by_call_.emplace(active.call_id, id);
  actor_.call(active.call_id, *std::move(call));
}

void subscription_table::schedule_call(std::uint64_t id, milliseconds pause) {
  if (pause.count() <= 0) return make_call(id);
  auto& active = entries_.at(id);
  active.timer = actor_.after(pause, [this, id] {
    if (!entries_.contains(id)) return;
    const auto running = std::move(entries_.at(id).timer);  // The call may remove the entry.
    make_call(id);
  });
}

void subscription_table::on_answer(std::uint64_t call_id, const call_result<blob>& answer) {
  const auto call = ids_by_call_.extract(call_id);
  if (!call) return;
  const auto id = call.mapped();
  auto& active = entries_.at(id);
  active.call_id = 0;
  if (!answer && is_temporary(answer.error().kind))
    return schedule_call(id, subscription_retry_delay);
  auto step = catching([&] { return active.logic->on_answer(answer); });
  if (!step) return fail(id, step.error());
  deliver(id, *std::move(step));
}

void subscription_table::deliver(std::uint64_t id, subscription::step&& step) {
  auto& active = entries_.at(id);
  if (step.is_last) {
    for (auto& message : step.messages)
      caf::anon_send(active.subscriber, std::move(message));
    return remove(id);
  }
  if (step.messages.empty()) return schedule_call(id, step.pause);
  active.unacknowledged = step.messages.size();
  active.pause = step.pause;
  // CAF drops these handlers when the actor quits, which precedes the table's destruction.
  const auto on_handled = [this, id] {
    const auto found = entries_.find(id);
    if (found != entries_.end() && --found->second.unacknowledged == 0)
      schedule_call(id, found->second.pause);
  };
  const auto on_error = [this, id](const caf::error& error) {
    if (!entries_.contains(id)) return;
    fail(id, {.message = "the subscriber needs a handler that returns void, but it answered with " +
                         caf::to_string(error)});
  };
  for (auto& message : step.messages)
    self_.request(active.subscriber, caf::infinite, std::move(message)).then(on_handled, on_error);
}

void subscription_table::fail(std::uint64_t id, const call_error& error) {
  caf::anon_send(entries_.at(id).subscriber, subscription_ended{id, error});
  remove(id);
}

void subscription_table::end_all(const call_error& reason) {
  while (!entries_.empty()) {
    const auto id = entries_.begin()->first;
    auto step = catching([&] { return entries_.at(id).logic->on_answer(reason); });
    if (step && step->is_last)
      deliver(id, *std::move(step));
    else
      fail(id, reason);
  }
}

}  // namespace troupe::actor_api
