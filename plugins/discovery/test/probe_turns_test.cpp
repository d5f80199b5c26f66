/// The order of health checks.
#include <catch2/catch.hpp>

#include "core/probe_turns.hpp"

TEST_CASE("teams with many hung services leave probes to another team") {
  services::probe_turns turns;
  const auto flood = [&](const std::string& team) {
    for (int i = 0; i < 200; ++i)
      turns.add({team + std::to_string(i), "i"}, team);
    int started = 0;
    while (turns.start_next())
      ++started;
    return started;
  };
  CHECK(flood("a") == 96);
  CHECK(flood("b") == 32);
  turns.add({"gone", "i"}, "c");
  turns.add({"web", "i"}, "c");
  turns.remove({"gone", "i"});
  CHECK_FALSE(turns.start_next().has_value());
  turns.remove({"a0", "i"});
  CHECK(turns.start_next().value().first == "web");
}
