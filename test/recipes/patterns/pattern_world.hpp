/// An application with an embedded server, for the tests of the actor patterns.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <caf/event_based_actor.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <troupe/embed/session.hpp>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test {

/// A test that passes never waits this long.
inline constexpr std::chrono::seconds pattern_deadline{60};
/// The reason of a job whose worker throws while it holds the job's promise.
inline constexpr const char* late_exception_reason =
    CAF_MAJOR_VERSION == 0 ? "no row 7" : "broken_promise";

/// Carries values from actors to the test's thread.
template <class T>
class channel {
public:
  void push(T value) {
    const std::lock_guard guard{mutex_};
    values_.push_back(std::move(value));
    changed_.notify_all();
  }
  T pop() {
    std::unique_lock lock{mutex_};
    REQUIRE(changed_.wait_for(lock, pattern_deadline, [this] { return !values_.empty(); }));
    auto value = std::move(values_.front());
    values_.pop_front();
    return value;
  }
  bool is_empty() {
    const std::lock_guard guard{mutex_};
    return values_.empty();
  }

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<T> values_;
};

template <class Job>
struct started_job {
  Job job;
  caf::actor worker;
};

/// Waits for the end of `actor`, and returns its exit reason.
inline caf::error exit_reason_of(const caf::actor& actor) {
  const auto reasons = std::make_shared<channel<caf::error>>();
  actor->attach_functor([reasons](const caf::error& reason) { reasons->push(reason); });
  return reasons->pop();
}

class pattern_world {
public:
  /// The server has one recipe: that of `plugin`, mounted at `mount`. It can also have the queues.
  pattern_world(const std::string& plugin, const std::string& mount, bool has_queues = false)
      : deployment(app.system, description(plugin, mount, has_queues), with_faulty_component()),
        servers(deployment), self_(app.system) {
    REQUIRE_FALSE(deployment.wait_ready());
    session_ = spawn_session(self_.ptr(), servers);
  }
  ~pattern_world() {
    for (const auto& pattern : patterns_)
      caf::anon_send_exit(pattern, caf::exit_reason::kill);
  }

  /// Ends `pattern` with the test.
  caf::actor keep(const caf::actor& pattern) { return patterns_.emplace_back(pattern); }

  /// Makes a call in the test's own session, which must succeed.
  template <class Request>
  result_for<Request> call(const Request& request) {
    std::optional<result_for<Request>> answer;
    std::string reason;
    self_->request(session_, caf::infinite, request)
        .receive([&](const result_for<Request>& received) { answer = received; },
                 [&](const caf::error& error) { reason = to_string(to_call_error(error)); });
    INFO(reason);
    REQUIRE(answer);
    return *answer;
  }

  /// Repeats a call until its result satisfies `condition`.
  template <class Request, class Condition>
  result_for<Request> call_until(const Request& request, Condition condition) {
    const auto deadline = std::chrono::steady_clock::now() + pattern_deadline;
    for (;;) {
      auto answer = call(request);
      if (condition(answer)) return answer;
      if (std::chrono::steady_clock::now() > deadline) FAIL("the condition never became true");
    }
  }

  /// Returns a function that spawns workers. A worker announces each `Job` in `started`, and then
  /// answers with the `Answer` that the test sends it, or with an error for a string. A number
  /// makes it throw.
  template <class Answer, class Job>
  auto workers(const std::shared_ptr<channel<started_job<Job>>>& started) {
    const auto worker = [started](caf::event_based_actor* self) -> caf::behavior {
      const auto promise = std::make_shared<caf::response_promise>();
      return {[=](const Job& job) {
                *promise = self->make_response_promise();
                started->push({job, caf::actor_cast<caf::actor>(self)});
                return *promise;
              },
              [=](const Answer& answer) { promise->deliver(answer); },
              [](std::int32_t row) { throw std::out_of_range{"no row " + std::to_string(row)}; },
              [=](const std::string& reason, std::int32_t row) {
                promise->deliver(caf::make_error(caf::sec::runtime_error, reason, row));
              },
              [=](const std::string& reason) {
                promise->deliver(caf::make_error(caf::sec::runtime_error, reason));
              }};
    };
    return [&system = app.system, worker] { return system.spawn(worker); };
  }

  /// Ends the deployment with a failed component, and checks that `pattern` exits with that reason.
  void check_exit_after_failure(const caf::actor& pattern) {
    fails_to_stop = true;
    REQUIRE_FALSE(deployment.stop().clean);
    const auto reason = to_call_error(exit_reason_of(pattern));
    CHECK(reason.is(client::fault::session_lost));
    CHECK_THAT(reason.message, Catch::Contains("has failed") && Catch::Contains("'faulty'"));
  }

  std::atomic<bool> fails_to_stop = false;
  channel<std::string> log;  ///< Has events only after `sdk::log::set_level`.
  application app;
  scratch directory;
  embed::deployment deployment;
  endpoint servers;

private:
  embed::settings with_faulty_component() {
    const auto on_stop = [this] {
      if (fails_to_stop) throw std::runtime_error{"broken"};
    };
    embed::settings added{.overrides = {"tree.enforce_quota=true"},
                          .plugin_path = {TROUPE_PLUGINS}};
    added.log = [this](const embed::log_event& event) { log.push(event.text); };
    added.types.add(own_type("app.faulty", {.on_stop = on_stop}));
    return added;
  }
  [[nodiscard]] embed::yaml description(const std::string& plugin, const std::string& mount,
                                        bool has_queues) const {
    const std::string queues =
        has_queues ? "  queues: { type: recipe.queue, mount: /troupe/queues }\n" : "";
    return server(directory.path, "  host: { type: gateway.rpc, accept_connections: false }\n"
                                  "  faulty: { type: app.faulty }\n"
                                  "  recipe: { type: recipe." +
                                      plugin + ", mount: " + mount + " }\n" + queues +
                                      "plugins: [ " + plugin + (has_queues ? ", queue" : "") +
                                      " ]\n");
  }

  caf::scoped_actor self_;
  caf::actor session_;
  std::vector<caf::actor> patterns_;
};

}  // namespace troupe::test
