// A native session whose watches exceed the server's max_watch_bytes.
#include <algorithm>
#include <cstddef>

#include "test/unit/client/client_world.hpp"

namespace troupe::test {
namespace {

/// The session sets 100 watches, and then its server restarts with room for fewer.
struct refused_watches_world : client_world {
  static constexpr std::size_t watch_count = 100;

  refused_watches_world() : client_world(1) {
    open();
    for (std::size_t i = 0; i < watch_count; ++i)
      run(read_op{exists_op{"/w" + std::to_string(i), true}});
    auto yaml = single();
    const std::string type = "tree.znode";
    yaml.insert(yaml.find(type) + type.size(), ", max_watch_bytes: 4KiB");
    plans.push_back(std::make_unique<testing::sim_deployment>(yaml));
    servers[0]->crash();
    servers[0]->start(plans[1]->plan());
    // The crash ends the first connection, and the refusal ends the second.
    REQUIRE(sim.run_until([&] { return lost_connections() >= 2; }, 10s));
  }

  [[nodiscard]] std::ptrdiff_t lost_connections() const {
    return std::ranges::count(states, session_state::suspended);
  }

  void expect_an_event_for_each_watch() {
    for (std::size_t i = 0; i < watch_count; ++i)
      REQUIRE(run(create("/w" + std::to_string(i))).ok());
    sim.run_for(2s);
    CHECK(events.size() == watch_count);
  }
};

TEST_CASE_METHOD(refused_watches_world, "refused watches: the client retries and misses no event") {
  states.clear();
  sim.run_for(5s);
  CHECK(lost_connections() >= 2);
  CHECK(lost_connections() <= 11);
  expect_an_event_for_each_watch();
}

TEST_CASE_METHOD(refused_watches_world, "refused watches: they are set once there is room") {
  restart(0);
  REQUIRE(run(create("/restarted")).ok());
  states.clear();
  expect_an_event_for_each_watch();
  CHECK(lost_connections() == 0);
}

TEST_CASE_METHOD(refused_watches_world, "refused watches: the session can be closed") {
  CHECK(wait(session->close()).what == client::fault::none);
  CHECK(session->state() == session_state::closed);
}

TEST_CASE_METHOD(refused_watches_world, "refused watches: a read reports the limit") {
  const auto refused = run(read_op{exists_op{"/" + std::string(5000, 'p'), true}});
  CHECK(refused.why.what == client::fault::quota_exceeded);
  CHECK(refused.why.limit == 4096);
  CHECK(refused.why.text.find("max_watch_bytes") != std::string::npos);
}

}  // namespace
}  // namespace troupe::test
