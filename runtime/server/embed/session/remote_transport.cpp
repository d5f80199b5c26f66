#include "runtime/server/embed/session/remote_transport.hpp"

#include <map>
#include <string>
#include <utility>

#include <kj/async.h>

#include <troupe/base/text.hpp>
#include <troupe/client/send_call.hpp>
#include <troupe/client/session.hpp>

#include "runtime/client/cpp/no_session.hpp"

namespace troupe::actor_api {
namespace {

class remote_transport final : public transport, private kj::TaskSet::ErrorHandler {
public:
  remote_transport(sdk::ports& ports, const client::settings& settings, listener& events)
      : listener_(events),
        session_({ports.network, ports.kj_timer, ports.entropy.number()}, settings,
                 {.on_state = [this](client::session_state state) { on_state(state); },
                  .on_event = [this](const client::event& fired) { listener_.on_event(fired); }}) {
    // The native session would try for ever, so a wrong address would cause no error.
    const auto fail = [this, settings] {
      if (std::exchange(has_failed_to_open_, true)) return;
      listener_.on_lost(
          session_lost_error(client::no_session_text(settings, session_.last_failure())));
    };
    open_deadline_ = ports.timers.after(settings.session_timeout, fail);
    tasks_.add(client::when_addresses_are_wrong(session_, ports.kj_timer).then([fail] { fail(); }));
  }
  ~remote_transport() noexcept override {}  // NOLINT: KJ's destructors may throw by default.

  caf::message_handler start() override { return {}; }

  void submit(std::uint64_t id, tree_call&& request) override {
    tasks_.add(session_.submit(std::move(request.operation), request.freshness)
                   .then([this, id](client::answer&& answer) {
                     listener_.on_tree_answer(id, std::move(answer));
                   }));
  }

  void call(std::uint64_t id, encoded_call&& request) override {
    auto sent = client::send_call(session_, request);
    auto answered = sent.then([this, id](call_result<blob>&& answer) {
      // A promise must not be destroyed by its own continuation.
      tasks_.add(kj::evalLater([finished = calls_.extract(id)] {}));
      listener_.on_call_answer(id, std::move(answer));
    });
    calls_.emplace(
        id, answered.eagerlyEvaluate([this](kj::Exception&& error) { taskFailed(kj::mv(error)); }));
  }

  void cancel(std::uint64_t id) override { calls_.erase(id); }

  void close() override {
    tasks_.add(session_.close().then([this](client::problem&& problem) {
      if (session_.state() == client::session_state::lost) return;
      if (problem.what == client::fault::none) return listener_.on_closed(std::nullopt);
      listener_.on_closed(to_call_error(problem));
    }));
  }

private:
  void on_state(client::session_state state) {
    if (state == client::session_state::connected && !std::exchange(is_open_, true)) {
      open_deadline_.reset();
      listener_.on_opened(session_.id(), session_.timeout());
    }
    if (state != client::session_state::lost) return;
    const auto cause =
        session_.is_rejected() ? client::fault::auth_failed : client::fault::session_lost;
    listener_.on_lost(to_call_error({.what = cause, .text = session_.last_failure()}));
  }

  void taskFailed(kj::Exception&& error) override {
    listener_.on_lost(
        session_lost_error(formatted("an answer could not be handled: {}; report this as a bug",
                                     error.getDescription().cStr())));
  }

  listener& listener_;
  bool is_open_ = false;
  bool has_failed_to_open_ = false;
  sdk::timer open_deadline_;
  client::session session_;
  kj::TaskSet tasks_{*this};
  std::map<std::uint64_t, kj::Promise<void>> calls_;  ///< Dropping a promise cancels its call.
};

}  // namespace

std::unique_ptr<transport> make_remote_transport(sdk::ports& ports,
                                                 const client::settings& settings,
                                                 transport::listener& listener) {
  return std::make_unique<remote_transport>(ports, settings, listener);
}

}  // namespace troupe::actor_api
