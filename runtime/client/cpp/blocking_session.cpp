#include <troupe/client/blocking_session.hpp>

#include <future>
#include <optional>
#include <random>
#include <stdexcept>
#include <thread>
#include <tuple>
#include <utility>

#include <kj/async-io.h>
#include <unistd.h>

#include <troupe/client/unfiltered_network.hpp>

#include "runtime/client/cpp/no_session.hpp"
#include "runtime/client/cpp/signals.hpp"

namespace troupe::client {

/// The event loop on which the session lives.
class blocking_session::own_thread {
public:
  own_thread(settings how, listener told) {
    const embed::keep_sigpipe as_it_is;  // until the thread has made its loop
    std::promise<const kj::Executor*> begun;
    auto executor = begun.get_future();
    thread_ = std::thread{[this, &begun, how = std::move(how), told = std::move(told)]() mutable {
      run(begun, std::move(how), std::move(told));
    }};
    executor_ = executor.get();
  }
  ~own_thread() {
    executor_->executeSync([this] { stop_->fulfill(); });
    thread_.join();
  }
  own_thread(const own_thread&) = delete;
  own_thread& operator=(const own_thread&) = delete;

  [[nodiscard]] const kj::Executor& executor() const noexcept { return *executor_; }
  /// Whether this process is a forked child, which lacks the thread.
  [[nodiscard]] bool is_inherited() const noexcept { return ::getpid() != process_; }
  /// On that thread:
  [[nodiscard]] client::session& session() noexcept { return *session_; }
  [[nodiscard]] kj::Timer& timer() noexcept { return *timer_; }

private:
  void run(std::promise<const kj::Executor*>& begun, settings how, listener told) {
    embed::refuse_signals();  // they are the application's
    const quiet_lookups quiet;
    auto io = kj::setupAsyncIo();
    timer_ = &io.provider->getTimer();
    const std::uint64_t seed = std::random_device{}();
    auto network = unfiltered_network(io.provider->getNetwork(), *io.lowLevelProvider);
    session_.emplace(environment{*network, *timer_, seed}, std::move(how),
                     until_destruction(std::move(told)));
    auto stop = kj::newPromiseAndFulfiller<void>();
    stop_ = kj::mv(stop.fulfiller);
    begun.set_value(&kj::getCurrentThreadExecutor());
    stop.promise.wait(io.waitScope);
    is_ending_ = true;
    // If the close fails, the servers end the session at its timeout.
    std::ignore = session_->close().wait(io.waitScope);
    session_.reset();
    stop_ = nullptr;
  }

  /// The listener does not see the destructor's close, because the objects that it uses may already
  /// be destroyed.
  listener until_destruction(listener told) {
    const auto guarded = [this](auto& callback) {
      if (!callback) return;
      callback = [this, inner = std::move(callback)](const auto& change) {
        if (!is_ending_) inner(change);
      };
    };
    guarded(told.on_state);
    guarded(told.on_event);
    return told;
  }

  const pid_t process_ = ::getpid();
  std::thread thread_;
  const kj::Executor* executor_ = nullptr;
  // Of that thread, and only while it runs:
  kj::Timer* timer_ = nullptr;
  bool is_ending_ = false;
  std::optional<client::session> session_;
  kj::Own<kj::PromiseFulfiller<void>> stop_;
};

blocking_session::blocking_session(settings how, listener told)
    : thread_(std::make_unique<own_thread>(std::move(how), std::move(told))) {}
blocking_session::~blocking_session() {
  // A child can neither stop the parent's thread nor free what that thread owns.
  if (thread_->is_inherited()) std::ignore = thread_.release();
}

const kj::Executor& blocking_session::executor() const {
  if (thread_->is_inherited())
    throw std::logic_error{"this session belongs to the parent process; a forked child must "
                           "connect for itself"};
  return thread_->executor();
}
session& blocking_session::inner() const { return thread_->session(); }

bool blocking_session::wait_until_connected(milliseconds at_most, std::string* why) {
  return call([this, at_most, why](session&) { return when_connected(at_most, why); });
}

kj::Promise<bool> blocking_session::when_connected(milliseconds at_most, std::string* why) {
  auto& one = inner();
  auto hopeless = when_addresses_are_wrong(one, thread_->timer()).then([why, &one] {
    if (why) *why = one.last_failure();
    return false;
  });
  return thread_->timer()
      .timeoutAfter(at_most.count() * kj::MILLISECONDS, one.when_connected())
      .then([] { return true; },
            [why, by = &one](kj::Exception&& error) {
              if (!why) return false;
              // That it took too long says less than what went wrong meanwhile.
              *why = by->last_failure();
              if (why->empty()) *why = error.getDescription().cStr();
              return false;
            })
      .exclusiveJoin(kj::mv(hopeless));
}

answer blocking_session::run(operation what, freshness how_new) {
  return call([&](session& one) { return one.submit(std::move(what), how_new); });
}

std::vector<answer> blocking_session::run_all(std::vector<operation> all, freshness how_new) {
  std::vector<answer> answers(all.size());
  call([&](session& one) {
    auto each = kj::heapArrayBuilder<kj::Promise<void>>(all.size());
    for (std::size_t i = 0; i < all.size(); ++i) {
      each.add(one.submit(std::move(all[i]), how_new).then([&answers, i](answer&& got) {
        answers[i] = std::move(got);
      }));
    }
    return kj::joinPromises(each.finish());
  });
  return answers;
}

problem blocking_session::authenticate(credential who) {
  return call([&](session& one) { return one.authenticate(std::move(who)); });
}
std::vector<identity> blocking_session::identities() {
  return call([](session& one) { return one.identities(); });
}
problem blocking_session::close() {
  return call([](session& one) { return one.close(); });
}

session_state blocking_session::state() const {
  if (thread_->is_inherited()) return session_state::closed;
  return call([](session& one) { return one.state(); });
}
session_id blocking_session::id() const {
  return call([](session& one) { return one.id(); });
}
zxid blocking_session::seen() const {
  return call([](session& one) { return one.seen(); });
}
std::vector<std::pair<std::string, std::string>> blocking_session::server_facts() const {
  return call([](session& one) { return one.server_facts(); });
}

}  // namespace troupe::client
