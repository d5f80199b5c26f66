#include <algorithm>
#include <atomic>
#include <functional>
#include <mutex>
#include <set>
#include <vector>

#include <caf/event_based_actor.hpp>

#include <troupe/recipes/lock.hpp>

#include "test/clients/actors/actor_fixture.hpp"

namespace troupe::test {
namespace {

const std::string contended_lock = "/troupe/locks/contended";

/// The reports of the contenders. They run on several threads.
struct contest_log {
  std::mutex mutex;
  int holders = 0;
  int overlaps = 0;
  std::vector<std::uint64_t> tokens;
  std::vector<std::string> errors;
  std::set<std::thread::id> threads;
};

/// Holds the lock during one write. Then it releases the lock, or leaves that to its own end.
void contender(caf::event_based_actor* self, const endpoint& servers, bool releases,
               contest_log* log) {
  const auto session = spawn_session(self, servers, milliseconds{40'000});
  const auto on_error = [log](const caf::error& error) {
    const std::lock_guard lock{log->mutex};
    log->errors.push_back(caf::to_string(error));
  };
  const auto leave = [=](std::uint64_t token) {
    const std::lock_guard lock{log->mutex};
    --log->holders;
    if (!releases) return;
    self->request(session, caf::infinite, locks::release{.path = contended_lock, .token = token})
        .then([](const locks::release_result&) {}, on_error);
  };
  const auto enter = [=](const locks::acquire_result& held) {
    const auto token = held.locks.at(0).token;
    const std::lock_guard lock{log->mutex};
    if (++log->holders > 1) ++log->overlaps;
    log->tokens.push_back(token);
    log->threads.insert(std::this_thread::get_id());
    const znodes::multi write{{znodes::guard{contended_lock, token}, znodes::set{"/counter"}}};
    self->request(session, caf::infinite, write)
        .then([=](const znodes::multi_result&) { leave(token); }, on_error);
  };
  const locks::acquire acquire{.locks = {{.path = contended_lock}}, .wait = wait_forever};
  self->request(session, caf::infinite, acquire).then(enter, on_error);
}

TEST_CASE("session actor: a thousand actors contend for one lock on two scheduler threads") {
#if defined(__SANITIZE_THREAD__)
  constexpr std::size_t contenders = 50;  // Each message causes a slow, suppressed report.
#else
  constexpr std::size_t contenders = 1000;
#endif
  contest_log log;
  recipe_server server{route::embedded};
  test_actor referee{server};
  referee.expect(znodes::create{.path = "/counter"});
  const auto first = referee.expect(locks::acquire{.locks = {{.path = contended_lock}}});

  std::vector<caf::actor> actors;
  actors.reserve(contenders);
  for (std::size_t i = 0; i < contenders; ++i)
    actors.push_back(server.system.spawn(contender, server.servers, i % 2 == 0, &log));
  // All wait at the same time, which two blocked threads could not do.
  REQUIRE(server.reaches("locks", "calls_waiting", std::to_string(contenders)));
  referee.expect(locks::release{.path = contended_lock, .token = first.locks.at(0).token});
  referee.self->wait_for(actors);

  CHECK(referee.expect(znodes::get{.path = "/counter"}).stat.version == int{contenders});
  CHECK(server.reaches("local", "sessions", "1"));
  const std::lock_guard lock{log.mutex};
  CHECK(log.errors == std::vector<std::string>{});
  CHECK(log.overlaps == 0);
  CHECK(log.tokens.size() == contenders);
  CHECK(std::ranges::adjacent_find(log.tokens, std::greater_equal{}) == log.tokens.end());
  CHECK(log.threads.size() <= 2);
}

}  // namespace
}  // namespace troupe::test
