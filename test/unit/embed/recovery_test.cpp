// The options with which an embedded server goes on with old data.
#include <fstream>

#include <troupe/base/restore_info.hpp>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test::embedded_recovery {
namespace {

embed::settings with_option(const std::string& option) {
  embed::settings added;
  added.overrides = {option};
  return added;
}

void write_old_data(application& app, const std::string& directory) {
  embed::deployment running{app.system, server(directory)};
  auto session = test::open_client(running);
  REQUIRE(session);
  REQUIRE(session->call(znodes::create{"/kept", "old"}));
  REQUIRE(running.stop().clean);
}

}  // namespace

TEST_CASE("embed: each option of a recovery restores the directory once") {
  const std::string option = GENERATE(as<std::string>{}, "leave_ensemble=true",
                                      "supersede=5f0c2a9e4b7d1c36", "min_epoch=1000");
  application app;
  const scratch directory;
  write_old_data(app, directory.path);
  if (option.starts_with("leave")) {
    // This file marks the directory of a member.
    std::filesystem::copy("test/frozen/release-0.3.0/history/member-2/shared", directory.path);
  }
  for (int start = 0; start < 2; ++start) {
    CAPTURE(option, start);
    const embed::deployment running{app.system, server(directory.path),
                                    with_option("broadcast." + option)};
    auto session = test::open_client(running);
    REQUIRE(session);
    const auto listed = session->call(znodes::get{std::string{restores_path}});
    REQUIRE(listed);
    const auto restores = decode_restores(listed->data);
    REQUIRE(restores.size() == 1);
    CHECK(session->call(znodes::get{"/kept"})->data == "old");
    CHECK(session->call(znodes::set{"/kept", "old"})->stat.mzxid.epoch() > restores.front().epoch);
  }
}

TEST_CASE("embed: a server whose restore fails does not start") {
  application app;
  const scratch directory;
  write_old_data(app, directory.path);
  std::ofstream{directory.path + "/restore-moving"}.close();  // The restore needs this directory.
  embed::deployment running{app.system, server(directory.path),
                            with_option("broadcast.min_epoch=1000")};
  CHECK_THAT(running.wait_ready().value_or(failure{}).message, Catch::Contains("restore-moving"));
}

}  // namespace troupe::test::embedded_recovery
