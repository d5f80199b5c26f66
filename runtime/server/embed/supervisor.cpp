#include <exception>
#include <stdexcept>
#include <utility>

#include <caf/send.hpp>
#include <caf/system_messages.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/base/text.hpp>
#include <troupe/embed/supervisor.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::embed {

struct supervisor_timer {
  std::uint64_t id = 0;
};

}  // namespace troupe::embed

TROUPE_SESSION_MESSAGE(troupe::embed::supervisor_timer);

namespace troupe::embed {
namespace {

constexpr milliseconds supervisor_pause{1'000};
constexpr milliseconds warning_interval{60'000};

}  // namespace

supervisor::supervisor(caf::actor_config& config, settings options)
    : caf::event_based_actor(config), options_(std::move(options)) {}

caf::behavior supervisor::make_behavior() {
  set_exit_handler([this](const caf::exit_msg& message) {
    if (message.reason) begin_stop(message.reason);
  });
  set_down_handler([this](const caf::down_msg& message) {
    if (children_.erase(message.source) == 0) return on_monitored_end(message.source);
    on_child_end(message.source, message.reason);
    quit_if_done();
  });
  // Only a stray message can be an error here, and it must not end the children.
  set_error_handler([this](const caf::error& error) { warn(to_call_error(error)); });
  after(milliseconds{0}, [this] { open_session(); });
  return {[this](const supervisor_timer& timer) {
            if (const auto entry = timers_.extract(timer.id)) entry.mapped()();
          },
          [this](const session_lost& loss) {
            if (!session_ || loss.source != session_.address()) return;
            ends_session({troupe::client::fault::session_lost, "session_lost", loss.reason});
            if (loss.is_rejected)
              fail({troupe::client::fault::auth_failed, "auth_failed", loss.reason});
          },
          // Only a child that shares the session sets watches.
          [this](const watch_event& event) {
            for (const auto& [address, child] : children_)
              caf::anon_send(child, event);
          }};
}

void supervisor::on_exit() {
  for (const auto& [address, child] : std::exchange(children_, {}))
    caf::anon_send_exit(child, caf::exit_reason::kill);
  timers_.clear();
  session_ = nullptr;
}

bool supervisor::wants_session() const {
  return options_.reconnects_while_stopping ? !is_finishing_ : !is_stopping_;
}

void supervisor::open_session() {
  if (!wants_session()) return;
  if (has_deployment_ended()) {
    if (is_stopping_) return on_stop();
    const auto reason = options_.servers.failure_reason();
    if (!reason) return begin_stop({});
    return begin_stop(to_caf_error({troupe::client::fault::session_lost, "session_lost",
                                    "the embedded deployment has failed: " + *reason}));
  }
  try {
    session_ = spawn_session(this, options_.servers, options_.session_timeout);
  } catch (const std::invalid_argument& error) {
    return fail({troupe::client::fault::bad_arguments, "bad_arguments", error.what()});
  }
  // Without a leader, a stop would have to wait for the calls of a session that never opens.
  request(session_, caf::infinite, session_info{})
      .then(
          [this, generation = generation_](const session_info_result&) {
            if (generation != generation_ || !wants_session()) return;
            is_session_open_ = true;
            on_session();
          },
          [this, generation = generation_](const caf::error& error) {
            if (generation != generation_) return;
            warn(to_call_error(error));
            replace_session();
          });
}

bool supervisor::ends_session(const call_error& error) {
  // The code also matches a recipe's own refusal of that name.
  if (error.code != "session_lost" && !error.is(troupe::client::fault::session_expired))
    return false;
  warn(error);
  replace_session();
  return true;
}

void supervisor::replace_session() {
  if (!session_) return;
  caf::anon_send_exit(std::exchange(session_, nullptr), caf::exit_reason::user_shutdown);
  ++generation_;
  after(supervisor_pause, [this] { open_session(); });
  if (std::exchange(is_session_open_, false)) on_session_end();
}

void supervisor::retry(const call_error& error, std::function<void()> action) {
  if (error.is(troupe::client::fault::bad_arguments)) return fail(error);
  warn(error);
  after(supervisor_pause, [this, generation = generation_, action = std::move(action)] {
    if (generation == generation_) action();
  });
}

void supervisor::warn(const call_error& error) {
  const auto text = troupe::to_string(error);
  if (std::exchange(last_warning_, text) == text) return;
  sdk::log::warning(
      "pattern_call_failed",
      {{"pattern", options_.label},
       {"reason", text},
       {"do",
        "the pattern opens its own sessions; if this lasts, fix the cause that the reason names"}});
  after(warning_interval, [this, text] {
    if (last_warning_ == text) last_warning_.clear();
  });
}

void supervisor::after(milliseconds delay, std::function<void()> action) {
  timers_.emplace(next_timer_, std::move(action));
  adapter::send_after(*this, delay, supervisor_timer{next_timer_++});
}

caf::actor supervisor::spawn_child(const std::function<caf::actor()>& spawn) {
  caf::actor child;
  std::string reason = "has returned a null handle; it must return a running actor";
  try {
    child = spawn();
  } catch (const std::exception& error) {
    reason = formatted("has thrown: {}; fix the cause of that exception", error.what());
  }
  if (!child) {
    fail({troupe::client::fault::bad_arguments, "bad_arguments",
          "the function that spawns an actor " + reason});
    return child;
  }
  monitor(child);
  children_.emplace(child.address(), child);
  return child;
}

void supervisor::stop_child(const caf::actor_addr& child) {
  const auto found = children_.find(child);
  if (found == children_.end()) return;
  caf::anon_send_exit(found->second, caf::exit_reason::user_shutdown);
  after(options_.stop_timeout, [this, child] {
    if (const auto left = children_.find(child); left != children_.end())
      caf::anon_send_exit(left->second, caf::exit_reason::kill);
  });
}

void supervisor::begin_stop(const caf::error& reason) {
  if (std::exchange(is_stopping_, true)) return;
  exit_reason_ = reason;
  after(options_.stop_timeout, [this] {
    for (const auto& [address, child] : children_)
      caf::anon_send_exit(child, caf::exit_reason::kill);
    finish();
  });
  on_stop();
}

void supervisor::fail(const call_error& error) {
  if (is_finishing_) return;
  sdk::log::error("pattern_failed", {{"pattern", options_.label},
                                     {"reason", troupe::to_string(error)},
                                     {"do", "if the reason names no remedy, correct the pattern's "
                                            "options or the client's credentials"}});
  exit_reason_ = to_caf_error(error);
  finish();
}

void supervisor::finish() {
  if (std::exchange(is_finishing_, true)) return;
  is_stopping_ = true;
  for (const auto& [address, child] : children_)
    stop_child(address);
  quit_if_done();
}

void supervisor::quit_if_done() {
  if (!is_finishing_ || !children_.empty() || std::exchange(is_closing_, true)) return;
  if (!session_) return quit(exit_reason_);
  // The exit waits for the close, so that an observer of the exit finds the locks released.
  ++generation_;
  request(std::exchange(session_, nullptr), caf::infinite, close_session{})
      .then([this](const close_session_result&) { quit(exit_reason_); },
            [this](const caf::error& error) {
              warn(to_call_error(error));
              quit(exit_reason_);
            });
}

}  // namespace troupe::embed
