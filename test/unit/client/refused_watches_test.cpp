// A native session whose watches exceed the server's max_watch_bytes.
#include "test/unit/client/client_world.hpp"

namespace troupe::test {
namespace {

/// The session sets 100 watches, and then its server restarts with room for fewer.
struct refused_watches_world : client_world {
  refused_watches_world() : client_world(1) {
    open();
    REQUIRE(run(create("/w99")).ok());
    for (int i = 0; i < 100; ++i)
      run(read_op{exists_op{"/w" + std::to_string(i), true}});
    auto yaml = single();
    const std::string type = "tree.znode";
    yaml.insert(yaml.find(type) + type.size(), ", max_watch_bytes: 4KiB");
    plans.push_back(std::make_unique<testing::sim_deployment>(yaml));
    servers[0]->crash();
    servers[0]->start(plans[1]->plan());
    REQUIRE(sim.run_until([&] { return names_limit(session->last_failure()); }, 10s));
  }

  static bool names_limit(const std::string& text) {
    return text.find("max_watch_bytes") != std::string::npos;
  }
};

TEST_CASE_METHOD(refused_watches_world, "refused watches: the session is lost with the reason") {
  REQUIRE(sim.run_until([&] { return session->state() == session_state::lost; }, 30s));
  CHECK(names_limit(session->last_failure()));

  open();
  const auto refused = run(read_op{exists_op{"/" + std::string(5000, 'p'), true}});
  CHECK(refused.why.what == client::fault::quota_exceeded);
  CHECK(refused.why.limit == 4096);
  CHECK(names_limit(refused.why.text));
}

TEST_CASE_METHOD(refused_watches_world, "refused watches: they are set once there is room") {
  restart(0);
  REQUIRE(run(write_op{set_data_op{"/w99", blob{"new"}}}).ok());
  CHECK(sim.run_until([&] { return !events.empty(); }, 10s));
  CHECK(events == std::vector<std::string>{"3 /w99"});
}

}  // namespace
}  // namespace troupe::test
