#include <troupe/client/blocking_transport.hpp>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/client/blocking_session.hpp>
#include <troupe/client/find_mount.hpp>
#include <troupe/client/send_call.hpp>

#include "runtime/client/cpp/no_session.hpp"

namespace troupe::client {
namespace {

/// Reaches remote servers through the native protocol.
class native_transport final : public blocking_transport {
public:
  native_transport(settings options, listener events)
      : settings_(std::move(options)), session_(settings_, std::move(events)) {}
  // If the close fails, the servers end the session at its timeout.
  ~native_transport() override { std::ignore = close(); }

  call_result<answer> submit(tree_call request, const call_limit& limit) override {
    if (const auto opened = await_first_connection(limit); !opened) return opened.error();
    auto reply = run_within<answer>(limit, [&](session& inner) {
      return inner.submit(std::move(request.operation), request.freshness);
    });
    if (!reply) return unanswered(limit);
    return *std::move(reply);
  }

  call_result<blob> invoke(const encoded_call& request, const call_limit& limit) override {
    if (const auto opened = await_first_connection(limit); !opened) return opened.error();
    auto reply = run_within<call_result<blob>>(
        limit, [&](session& inner) { return send_call(inner, request); });
    if (!reply) return unanswered(limit);
    return *std::move(reply);
  }

  call_result<std::string> invoke_json(const std::string& /*component*/,
                                       const std::string& /*method*/,
                                       std::string_view /*json*/) override {
    return to_call_error(problem{
        .what = fault::unimplemented,
        .text = "only an embedded server takes a C++ call in JSON; send a request struct instead"});
  }

  call_result<std::string> mount_of(const method_info& method, const call_limit& limit) override {
    if (const auto opened = await_first_connection(limit); !opened) return opened.error();
    const auto wanted = default_component::of(method);
    // A reload may have added the component.
    const auto mounts = run_within<std::vector<mount>>(
        limit, [&](session& inner) -> kj::Promise<std::vector<mount>> {
          if (find_mount(inner.mounts(), wanted, {})) return std::vector<mount>(inner.mounts());
          return inner.refresh_mounts();
        });
    if (!mounts) return unanswered(limit);
    const auto found = find_mount(*mounts, wanted, "a request's `mount`");
    if (found) return *found;
    if (const auto now = state(); now != session_state::lost && now != session_state::closed)
      return to_call_error(problem{.what = fault::no_node, .text = found.error().message});
    return to_call_error(problem{.what = fault::session_lost, .text = last_failure()});
  }

  bool await_connection(milliseconds timeout, std::string& reason,
                        const std::stop_token& stop) override {
    const auto start = [&](session&) { return session_.when_connected(timeout, &reason); };
    return run_within<bool>({.stop = stop}, start).value_or(false);
  }

  call_result<void> close() override {
    if (state() == session_state::closed) return {};
    const auto failed = session_.close();
    if (failed.what == fault::none) return {};
    return to_call_error(failed);
  }

  session_state state() override { return session_.state(); }
  session_id id() override { return session_.id(); }
  zxid seen() override { return session_.seen(); }
  blocking_session* native() noexcept override { return &session_; }

private:
  /// Runs `start` on the session's thread, and waits for its promise. At the limit, it drops the
  /// promise and returns nothing.
  template <class Value, class Start>
  std::optional<Value> run_within(const call_limit& limit, const Start& start) {
    if (limit.stop.stop_requested()) return std::nullopt;
    if (!limit.stop.stop_possible() && !limit.deadline) return session_.call(start);
    std::mutex mutex;
    std::condition_variable_any changed;
    std::optional<Value> outcome;
    std::optional<kj::Promise<void>> pending;  // Only the session's thread may touch it.
    session_.call([&](session& inner) {
      pending = start(inner)
                    .then([&](Value&& value) {
                      const std::lock_guard guard{mutex};
                      outcome.emplace(std::move(value));
                      changed.notify_all();
                    })
                    .eagerlyEvaluate(nullptr);
    });
    {
      std::unique_lock lock{mutex};
      wait_within(limit, changed, lock, [&] { return outcome.has_value(); });
    }
    session_.call([&](session&) { pending.reset(); });
    return outcome;
  }

  /// A session that has never opened has no timeout that would end a call without a deadline.
  call_result<void> await_first_connection(const call_limit& limit) {
    if (!is_connecting_ || limit.deadline) return {};
    const auto is_connecting = [this] { return state() == session_state::connecting; };
    std::string reason;
    if (is_connecting() && !await_connection(settings_.session_timeout, reason, limit.stop) &&
        is_connecting()) {
      if (limit.stop.stop_requested()) return limit_error(limit);
      return to_call_error(
          problem{.what = fault::connection_lost,
                  .text = "the request was not sent: " + no_session_text(settings_, reason)});
    }
    is_connecting_ = false;
    return {};
  }

  /// Returns an empty text while the session is connected.
  std::string last_failure() {
    return session_.call([](session& inner) {
      return inner.state() == session_state::connected ? std::string{} : inner.last_failure();
    });
  }

  call_error unanswered(const call_limit& limit) {
    auto error = limit_error(limit);
    if (!error.is(fault::no_answer)) return error;
    if (auto reason = last_failure(); !reason.empty()) error.message = std::move(reason);
    return error;
  }

  const settings settings_;
  std::atomic<bool> is_connecting_{true};  ///< False once a call has seen another state.
  blocking_session session_;
};

}  // namespace

std::shared_ptr<blocking_transport> open_transport(const endpoint& servers, listener events,
                                                   std::optional<milliseconds> timeout) {
  if (const auto* const local = servers.local())
    return local->open(*local, std::move(events), timeout.value_or(settings{}.session_timeout));
  auto options = *servers.remote();
  options.session_timeout = timeout.value_or(options.session_timeout);
  return std::make_shared<native_transport>(std::move(options), std::move(events));
}

}  // namespace troupe::client
