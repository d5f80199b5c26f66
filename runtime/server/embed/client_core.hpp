/// What a client's threads and its actor share.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include <troupe/adapter/messages.hpp>
#include <troupe/client/call_limit.hpp>
#include <troupe/client/settings.hpp>
#include <troupe/roles/coordinator.hpp>

#include "runtime/server/embed/notifier.hpp"
#include "runtime/server/embed/session/transport.hpp"

namespace troupe::embed {

/// From a thread of the application to the client's actor.
template <class Call>
struct thread_request {
  std::uint64_t id = 0;
  Call call;
};

/// The thread no longer waits for this recipe call.
struct thread_cancel {
  std::uint64_t id = 0;
};

/// Requests that wait for their answers, by token. Threads of the application ask; the client's
/// actor answers, on the reactor.
class client_core final : public std::enable_shared_from_this<client_core>,
                          public actor_api::transport::listener {
public:
  explicit client_core(client::listener events) : events_(std::move(events)) {}

  // ------------------------------------------------ for the application's threads

  call_result<client::answer> submit(tree_call request, const client::call_limit& limit);
  /// @param id from `next_id`.
  call_result<blob> call(std::uint64_t id, encoded_call request, const client::call_limit& limit);
  /// Returns an unused request id of the session.
  std::uint64_t next_id() { return next_id_++; }
  /// Waits for the session; says why there is none.
  [[nodiscard]] call_result<void> wait_open(const client::call_limit& limit);
  /// The application closes the session by itself, so its end is no loss.
  void closing();
  /// Fails all later calls. The coordinator's notice of the end follows its answer to the close.
  void closed();
  /// The application has no more use for the client: ends its actor. No callback runs afterwards,
  /// but for the one in which this is called.
  void leave();

  [[nodiscard]] client::session_state state();
  [[nodiscard]] session_id session();

  // -------------------------------------------------------- for the client's actor

  void attached(caf::strong_actor_ptr actor);
  void on_opened(session_id id, milliseconds timeout) override;
  void on_event(const troupe::client::event& fired) override;
  void on_tree_answer(std::uint64_t id, troupe::client::answer&& reply) override;
  void on_call_answer(std::uint64_t id, call_result<blob>&& reply) override;
  void on_lost(const call_error& reason) override;
  /// No answer will come any more, for `reason`.
  void lose(const std::string& reason);

private:
  /// Lives on the stack of the waiting thread. The mutex guards it.
  template <class Answer>
  struct reply_slot {
    std::condition_variable_any filled;
    std::optional<call_result<Answer>> reply;
  };
  template <class Answer>
  using waiting = std::map<std::uint64_t, reply_slot<Answer>*>;

  /// Without `id`, the request gets the next one.
  template <class Answer, class Call>
  call_result<Answer> ask(waiting<Answer>& table, std::optional<std::uint64_t> id, Call request,
                          const client::call_limit& limit);
  /// These four need the mutex.
  template <class Answer>
  void answer_one(waiting<Answer>& table, std::uint64_t id, call_result<Answer> reply);
  template <class Answer>
  void fail_all(waiting<Answer>& table);
  /// The session is over or the coordinator gone.
  void end(const std::string& reason);
  void announce(client::session_state entered);

  const client::listener events_;
  std::atomic<std::uint64_t> next_id_ = 1;

  std::mutex mutex_;
  std::condition_variable_any opened_;  ///< Signals `session_` and `over_`.
  session_id session_;
  caf::strong_actor_ptr actor_;
  waiting<client::answer> tree_requests_;
  waiting<blob> recipe_calls_;
  std::optional<call_error> over_;  ///< why nothing can be asked any more
  bool is_closing_ = false;
  bool left_ = false;

  bool overflowed_ = false;  ///< An event was dropped, so no later one is delivered.
  notifier notifier_;
};

}  // namespace troupe::embed

TROUPE_MESSAGE(troupe::embed::thread_request<troupe::tree_call>)
TROUPE_MESSAGE(troupe::embed::thread_request<troupe::encoded_call>)
TROUPE_MESSAGE(troupe::embed::thread_cancel)
