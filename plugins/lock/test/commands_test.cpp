/// The parts of `troupe lock` and `troupe observe` that need no server.
#include <catch2/catch.hpp>

#include "commands/lock_names.hpp"
#include "commands/term_output.hpp"

namespace {

std::string resolved(const std::string& name, const std::string& chosen,
                     const std::vector<std::string>& mounts) {
  std::vector<troupe::client::mount> configured;
  configured.reserve(mounts.size());
  for (const auto& path : mounts)
    configured.push_back({path, path.substr(path.rfind('/') + 1), "recipe.lock"});
  const auto address = troupe::cli::resolve_lock(name, chosen, configured);
  return address ? address->mount + " " + address->path : address.error().message;
}

}  // namespace

TEST_CASE("commands: a lock's name is resolved against the server's mounts", "[commands]") {
  CHECK(resolved("a/b", "", {"/troupe/locks"}) == "/troupe/locks /troupe/locks/a/b");
  CHECK(resolved("/troupe/locks/a", "", {"/k", "/troupe/locks"}) ==
        "/troupe/locks /troupe/locks/a");
  CHECK(resolved("a", "/k", {"/k", "/l"}) == "/k /k/a");
  CHECK_THAT(resolved("/locks/a/b", "", {}), Catch::Contains("no component of type recipe.lock"));
  CHECK_THAT(resolved("a", "", {"/k", "/l"}), Catch::Contains("--mount: k at /k, l at /l"));
  CHECK(resolved("a", "", {"/k", "/m/locks"}) == "/m/locks /m/locks/a");
  CHECK(resolved("a", "l", {"/k", "/l"}) == "/l /l/a");
  CHECK_THAT(resolved("a", "", {}), Catch::Contains("no component of type recipe.lock"));
  CHECK_THAT(resolved("/lock/a", "", {"/l"}), Catch::Contains("not below a lock mount"));
  CHECK_THAT(resolved("", "", {"/l"}), Catch::Contains("is empty"));
}

TEST_CASE("commands: observe reports a term that ended at once after missed ones", "[commands]") {
  troupe::locks::observe_result term;
  term.token = 17;
  term.version = -1;
  term.node = "/e/n";
  term.overrun = true;
  CHECK(troupe::cli::term_as_text("elected", "/e", term) == "overrun /e\nelected /e 17\n");
  CHECK(troupe::cli::term_as_json("elected", "/e", term) ==
        R"({"event":"elected","path":"/e","token":"17","session":null,)"
        R"("node":"/e/n","overrun":true,"data":null})");
}

TEST_CASE("commands: observe escapes control characters in a leader's value", "[commands]") {
  troupe::locks::observe_result term;
  term.data = "é\x1b[2J\n";
  CHECK(troupe::cli::term_as_text("elected", "/e", term) == "elected /e 0 é\\x1b[2J\\x0a\n");
}
