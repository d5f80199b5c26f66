#include <fstream>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test {
namespace {

TEST_CASE("an embedding application reloads its file or another text", "[reload]") {
  application app;
  const scratch directory;
  const auto description = [&](const std::string& recipes) {
    return server(directory.path,
                  "  host: { type: gateway.rpc, accept_connections: false }\n" + recipes);
  };
  const auto with_sync = [&](const std::string& mount) {
    return description("  sync: { type: recipe.sync, mount: " + mount + " }\nplugins: [ sync ]\n");
  };
  const auto path = directory.path + "/troupe.yaml";
  std::ofstream{path} << *description("").content();
  embed::deployment running{app.system, embed::yaml::file(path), {.plugin_path = {TROUPE_PLUGINS}}};
  REQUIRE_FALSE(running.wait_ready());
  auto client = test::open_client(running);
  const auto add = [&] { return client->call("sync", "add", R"({"name":"n"})"); };

  std::ofstream{path} << *with_sync("/first").content();
  CHECK(running.reload(true).get().changes.size() == 2);
  CHECK_FALSE(add().ok());
  REQUIRE(running.reload().get().complete());
  CHECK(add().ok());

  CHECK(running.reload(with_sync("relative")).get().outcome == reload_report::status::invalid);
  CHECK_FALSE(running.reload(with_sync("/second")).get().complete());
  REQUIRE(running.reload(description("")).get().complete());
  REQUIRE(running.reload(with_sync("/second")).get().complete());
  CHECK(add().ok());
  CHECK_FALSE(client->call(znodes::children{"/first"})->names.empty());
  CHECK_FALSE(client->call(znodes::children{"/second"})->names.empty());

  CHECK(running.stop().clean);
  CHECK(running.reload().get().outcome == reload_report::status::unavailable);
}

}  // namespace
}  // namespace troupe::test
