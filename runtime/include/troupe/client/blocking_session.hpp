/// A session of the native protocol, for plain threads.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/client/session.hpp>

namespace troupe::client {

/// A `session` with a thread of its own. Calls wait for their answers; any thread may call, and
/// operations of one thread are done in the order in which they are called. The listener is called
/// on the session's thread, which must not call the session.
class blocking_session {
public:
  /// Begins to connect; `wait_until_connected` waits for it.
  explicit blocking_session(settings how, listener told = {});
  /// Closes the session, and does not tell the listener. Calls of other threads must have returned.
  ~blocking_session();
  blocking_session(const blocking_session&) = delete;
  blocking_session& operator=(const blocking_session&) = delete;

  /// False if it is not connected so long after the call, or lost: `why` says more.
  bool wait_until_connected(milliseconds at_most, std::string* why = nullptr);
  /// The same as a promise, for a function that `call` runs.
  kj::Promise<bool> when_connected(milliseconds at_most, std::string* why);
  answer run(operation what, freshness how_new = {});
  /// Several at once: they travel together, and are done in this order.
  std::vector<answer> run_all(std::vector<operation> all, freshness how_new = {});
  problem authenticate(credential who);
  std::vector<identity> identities();
  /// As `session::close`.
  problem close();

  [[nodiscard]] session_state state() const;
  [[nodiscard]] session_id id() const;
  [[nodiscard]] zxid seen() const;
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> server_facts() const;

  /// Calls `f(session&)` on the session's thread, and waits for what it returns, or for what the
  /// promise comes to that it returns. What belongs to the session is made and destroyed there.
  template <class F>
  auto call(F&& f) const {
    return executor().executeSync([&] { return f(inner()); });
  }

private:
  [[nodiscard]] const kj::Executor& executor() const;
  [[nodiscard]] session& inner() const;

  class own_thread;
  std::unique_ptr<own_thread> thread_;
};

}  // namespace troupe::client
