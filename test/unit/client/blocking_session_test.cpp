#include <vector>

#include <troupe/client/blocking_session.hpp>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test {

TEST_CASE("a destroyed blocking session is closed, without a call of its listener") {
  application app;
  const scratch directory;
  embed::deployment deployment{
      app.system,
      server(directory.path, "  native: { type: gateway.rpc, listen: \"127.0.0.1:0\" }\n")};
  REQUIRE_FALSE(deployment.wait_ready());
  client::settings settings;
  settings.servers = {"127.0.0.1:" + fact_of(deployment, "native", "port")};

  std::vector<client::session_state> states;
  client::blocking_session other{settings};
  {
    client::blocking_session owner{settings,
                                   {.on_state = [&](auto state) { states.push_back(state); }}};
    const create_op ephemeral{"/owned", blob{"x"}, znodes::open_acl(), node_kind::ephemeral};
    REQUIRE(owner.run(write_op{ephemeral}).ok());
  }
  CHECK(other.run(write_op{delete_op{"/owned"}}).why.what == client::fault::no_node);
  CHECK(states == std::vector{client::session_state::connected});
}

}  // namespace troupe::test
