/// The base of the ready-made actor patterns (docs/use/cpp-client.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <caf/event_based_actor.hpp>

#include <troupe/embed/session.hpp>

namespace troupe::embed {

/// An actor on CAF's scheduler that keeps a session open and owns child actors. It replaces a lost
/// session after a pause. An exit message stops it in order, and so does the end of an embedded
/// deployment. If that has failed, the exit reason is an error. `exit_reason::kill` ends it and its
/// children at once.
class supervisor : public caf::event_based_actor {
public:
  struct settings {
    endpoint servers;
    std::string label;  ///< Names the pattern in the log, as in "singleton /troupe/locks/billing".
    std::optional<milliseconds> session_timeout;
    milliseconds stop_timeout;  ///< The time between a request to stop and the kill of a child.
    /// A lost session is also replaced during a stop, until `finish`.
    bool reconnects_while_stopping = false;
  };

  supervisor(caf::actor_config& config, settings options);

  caf::behavior make_behavior() final;
  void on_exit() override;

protected:
  /// `session()` is a new session, which the servers have opened.
  virtual void on_session() = 0;
  /// The session has ended. Its pending calls and retries never reach their handlers.
  virtual void on_session_end() = 0;
  /// The supervisor is to stop. The subclass calls `finish` when its children may be stopped.
  /// With `reconnects_while_stopping`, this is called again if the deployment ends meanwhile.
  virtual void on_stop() = 0;
  virtual void on_child_end(const caf::actor_addr& child, const caf::error& reason) = 0;
  /// An actor has ended that the subclass monitors, and that is no child.
  virtual void on_monitored_end(const caf::actor_addr& /*actor*/) {}

  /// Null between two sessions.
  [[nodiscard]] const caf::actor& session() const { return session_; }
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  /// After `finish`, the subclass must adopt no further child.
  [[nodiscard]] bool is_finishing() const { return is_finishing_; }
  /// Whether the embedded deployment has ended, so that no further session can open.
  [[nodiscard]] bool has_deployment_ended() const { return options_.servers.has_ended(); }

  /// Sends a request in the current session, if there is one. `handler` takes its `call_result`.
  template <any_request Request, class Handler>
  void call(Request message, Handler handler) {
    using outcome = call_result<result_for<Request>>;
    if (!session_) return;
    this->request(session_, caf::infinite, std::move(message))
        .then(
            [this, generation = generation_, handler](const result_for<Request>& answer) {
              if (generation == generation_) handler(outcome{answer});
            },
            [this, generation = generation_, handler](const caf::error& reason) {
              const auto error = to_call_error(reason);
              if (generation == generation_ && !ends_session(error)) handler(outcome{error});
            });
  }

  /// Logs `error`, and runs `action` after a pause unless the session has ended by then. Invalid
  /// arguments cannot improve, so they end the supervisor instead.
  void retry(const call_error& error, std::function<void()> action);
  /// Logs `error`, unless it repeats the last one within a minute.
  void warn(const call_error& error);
  [[nodiscard]] const std::string& last_warning() const { return last_warning_; }
  void after(milliseconds delay, std::function<void()> action);
  /// Closes the session, and opens another one after a pause.
  void replace_session();

  /// Calls the application's function, and makes its actor a child. If the function throws or
  /// returns null, this fails the supervisor and returns null.
  caf::actor spawn_child(const std::function<caf::actor()>& spawn);
  /// Sends `child` an exit message, and kills it if it outlasts the stop timeout.
  void stop_child(const caf::actor_addr& child);

  /// Stops the children, waits for their end, closes the session and quits.
  void finish();
  /// Logs `error`, and finishes with it as the exit reason.
  void fail(const call_error& error);

private:
  [[nodiscard]] bool wants_session() const;
  void open_session();
  /// Returns true if `error` reports the loss of the session, and handles that loss.
  bool ends_session(const call_error& error);
  void begin_stop(const caf::error& reason);
  void quit_if_done();

  const settings options_;
  caf::actor session_;
  bool is_session_open_ = false;  ///< `on_session` has been called for `session_`.
  std::uint64_t generation_ = 0;  ///< Grows whenever a session ends.
  std::map<caf::actor_addr, caf::actor> children_;
  std::map<std::uint64_t, std::function<void()>> timers_;
  std::uint64_t next_timer_ = 1;
  std::string last_warning_;  ///< Empty again a minute after it was logged.
  caf::error exit_reason_;
  bool is_stopping_ = false;
  bool is_finishing_ = false;  ///< Implies `is_stopping_`.
  bool is_closing_ = false;    ///< No child is left, and the session is closed or closing.
};

}  // namespace troupe::embed
