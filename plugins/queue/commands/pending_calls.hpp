/// Calls that run on a session's thread, while the command's thread does other work.
#pragma once

#include <sys/eventfd.h>

#include <functional>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <kj/async.h>
#include <kj/io.h>

#include <troupe/client/blocking_session.hpp>
#include <troupe/commands/or_throw.hpp>
#include <troupe/commands/requests.hpp>

namespace queues {

/// The session must outlive this object. Its destruction cancels the unanswered calls.
class pending_calls final : private kj::TaskSet::ErrorHandler {
public:
  explicit pending_calls(troupe::client::blocking_session& session)
      : session_(session),
        wakeup_(troupe::cli::or_throw(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd")) {
    session_.call([this](troupe::client::session&) {
      tasks_.emplace(static_cast<kj::TaskSet::ErrorHandler&>(*this));
    });
  }
  ~pending_calls() noexcept {
    session_.call([this](troupe::client::session&) { tasks_.reset(); });
  }
  pending_calls(const pending_calls&) = delete;
  pending_calls& operator=(const pending_calls&) = delete;

  /// A later `run_handlers` passes the `call_result` to `handler`.
  template <class Request, class Handler>
  void send(const Request& request, Handler handler) {
    using outcome = troupe::call_result<troupe::result_for<Request>>;
    session_.call([&](troupe::client::session& inner) {
      tasks_->add(troupe::cli::send_request(inner, request).then([this, handler](outcome&& got) {
        post([handler, results = std::move(got)] { handler(results); });
      }));
    });
  }

  /// Is readable when a call has been answered.
  [[nodiscard]] int descriptor() const { return wakeup_.get(); }

  void run_handlers() {
    eventfd_t ignored = 0;
    ::eventfd_read(wakeup_.get(), &ignored);
    std::vector<std::function<void()>> ready;
    {
      const std::lock_guard lock{mutex_};
      ready.swap(answered_);
    }
    for (const auto& handler : ready)
      handler();
  }

private:
  void post(std::function<void()> handler) {
    const std::lock_guard lock{mutex_};
    answered_.push_back(std::move(handler));
    ::eventfd_write(wakeup_.get(), 1);
  }

  void taskFailed(kj::Exception&& error) override {
    post([text = std::string{error.getDescription().cStr()}] { throw std::runtime_error{text}; });
  }

  troupe::client::blocking_session& session_;
  const kj::AutoCloseFd wakeup_;
  std::optional<kj::TaskSet> tasks_;  ///< Only the session's thread uses it.
  std::mutex mutex_;                  ///< Guards `answered_`.
  std::vector<std::function<void()>> answered_;
};

}  // namespace queues
