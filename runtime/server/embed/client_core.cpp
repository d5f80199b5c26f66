#include "runtime/server/embed/client_core.hpp"

#include <concepts>
#include <utility>

#include <caf/send.hpp>

#include "runtime/server/embed/engine.hpp"

namespace troupe::embed {

// ------------------------------------------------ for the application's threads

template <class Answer, class Call>
call_result<Answer> client_core::ask(waiting<Answer>& table, std::optional<std::uint64_t> id,
                                     Call request, const client::call_limit& limit) {
  if (const auto opened = wait_open(limit); !opened) return opened.error();
  reply_slot<Answer> slot;
  // Sent under the lock, so that the order of calls is the order in which they arrive.
  std::unique_lock lock{mutex_};
  if (over_) return *over_;
  if (!id) id = next_id();
  handle<thread_request<Call>>{actor_}.send(thread_request<Call>{*id, std::move(request)});
  table[*id] = &slot;
  if (client::wait_within(limit, slot.filled, lock, [&] { return slot.reply.has_value(); }))
    return *std::move(slot.reply);
  table.erase(*id);
  if constexpr (std::same_as<Call, encoded_call>)
    handle<thread_cancel>{actor_}.send(thread_cancel{*id});
  return client::limit_error(limit);
}

call_result<client::answer> client_core::submit(tree_call request,
                                                const client::call_limit& limit) {
  return ask(tree_requests_, std::nullopt, std::move(request), limit);
}

call_result<blob> client_core::call(std::uint64_t id, encoded_call request,
                                    const client::call_limit& limit) {
  return ask(recipe_calls_, id, std::move(request), limit);
}

call_result<void> client_core::wait_open(const client::call_limit& limit) {
  if (engine::is_current_thread())
    return to_call_error(error_code::bad_arguments, engine::would_wait);
  std::unique_lock lock{mutex_};
  const auto is_decided = [this] { return session_.value != 0 || over_.has_value(); };
  if (limit.stop.stop_requested() || !client::wait_within(limit, opened_, lock, is_decided))
    return client::limit_error(limit);
  if (over_) return *over_;
  return {};
}

void client_core::closing() {
  const std::lock_guard guard{mutex_};
  is_closing_ = true;
}

void client_core::closed() {
  const std::lock_guard guard{mutex_};
  end("the session is closed; open a new one");
}

void client_core::leave() {
  {
    const std::lock_guard guard{mutex_};
    left_ = true;
    if (actor_) caf::anon_send_exit(actor_, caf::exit_reason::kill);
  }
  notifier_.stop();
}

client::session_state client_core::state() {
  using client::session_state;
  const std::lock_guard guard{mutex_};
  if (over_) return is_closing_ ? session_state::closed : session_state::lost;
  return session_ ? session_state::connected : session_state::connecting;
}

session_id client_core::session() {
  const std::lock_guard guard{mutex_};
  return session_;
}

// -------------------------------------------------------- for the client's actor

void client_core::attached(caf::strong_actor_ptr actor) {
  const std::lock_guard guard{mutex_};
  actor_ = std::move(actor);
  if (left_) caf::anon_send_exit(actor_, caf::exit_reason::kill);
}

void client_core::on_opened(session_id id, milliseconds /*timeout*/) {
  const std::lock_guard guard{mutex_};
  if (session_ || over_) return;
  session_ = id;
  opened_.notify_all();
  announce(client::session_state::connected);
}

template <class Answer>
void client_core::answer_one(waiting<Answer>& table, std::uint64_t id, call_result<Answer> reply) {
  const auto found = table.find(id);
  if (found == table.end()) return;
  found->second->reply.emplace(std::move(reply));
  found->second->filled.notify_one();
  table.erase(found);
}

void client_core::on_tree_answer(std::uint64_t id, troupe::client::answer&& reply) {
  const std::lock_guard guard{mutex_};
  answer_one<client::answer>(tree_requests_, id, std::move(reply));
}

void client_core::on_call_answer(std::uint64_t id, call_result<blob>&& reply) {
  const std::lock_guard guard{mutex_};
  answer_one<blob>(recipe_calls_, id, std::move(reply));
}

void client_core::on_event(const troupe::client::event& fired) {
  if (!events_.on_event || overflowed_) return;
  if (notifier_.push([self = shared_from_this(), fired] { self->events_.on_event(fired); })) return;
  overflowed_ = true;
  const std::lock_guard guard{mutex_};
  end("the client has stopped, because too many events were queued for on_event; "
      "move slow work to another thread, and open a new client");
}

void client_core::on_lost(const call_error& reason) {
  const std::lock_guard guard{mutex_};
  // What was asked before is answered before the coordinator ends.
  end(reason.message);
}

void client_core::end(const std::string& reason) {
  if (over_) return;
  over_ = actor_api::session_lost_error(reason);
  opened_.notify_all();
  announce(is_closing_ ? client::session_state::closed : client::session_state::lost);
}

void client_core::announce(client::session_state entered) {
  if (left_ || !events_.on_state) return;
  notifier_.push_last([self = shared_from_this(), entered] { self->events_.on_state(entered); });
}

template <class Answer>
void client_core::fail_all(waiting<Answer>& table) {
  while (!table.empty()) {
    answer_one<Answer>(table, table.begin()->first,
                       actor_api::session_lost_error(over_->message +
                                                     "; a write may or may not have taken effect"));
  }
}

void client_core::lose(const std::string& reason) {
  const std::lock_guard guard{mutex_};
  end(reason);
  actor_ = nullptr;
  fail_all(tree_requests_);
  fail_all(recipe_calls_);
}

}  // namespace troupe::embed
