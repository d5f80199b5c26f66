#include <catch2/catch.hpp>

#include "actors/broadcast/member_status.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

std::string status_line(const member_status& status, const member* core,
                        const serving_state& serving) {
  const auto view = status.inspect(0, core, serving, monotonic_time{3s});
  std::string line;
  for (const auto& [key, value] : status.report(view, core, serving, {}, 5))
    line += key + "=" + value + " ";
  return line;
}

}  // namespace

TEST_CASE("member status: the report during the recovery, and of a leader", "[zab_parts]") {
  const member_status status{one, false};
  serving_state serving{one, {}};
  CHECK(status_line(status, nullptr, serving) ==
        "mode=starting serving=false leading=false unresolved_writes=5 ");

  script leading{one};
  leading.leads();
  serving.begin(true, monotonic_time{1s});
  REQUIRE(serving.barrier_passed());
  const auto line = status_line(status, &leading.core, serving);
  CHECK_THAT(line, Catch::StartsWith("mode=leader serving=true leading=true ensemble_id=none "));
  CHECK_THAT(line, Catch::Contains(" leader=1 leader_for_ms=2000 "));
  CHECK_THAT(line, Catch::Contains(" learners=2 ") && !Catch::Contains("lease"));
  CHECK_THAT(status_line({one, true}, &leading.core, serving), Catch::Contains(" lease=not held "));
}

TEST_CASE("member status: committed members replace those of the file, once", "[zab_parts]") {
  member_status status{one, false};
  const auto voters = quorum_system::majority(std::vector{one});
  status.show({one, voters, {two}, {{one, "a:1"}, {two, "b:1"}}});
  const auto shown = [&] { return status.inspect(0, nullptr, serving_state{one, {}}, {}); };
  CHECK(shown().observers.at(0).second == "b:1");

  roster members{{}, voters};
  CHECK_FALSE(status.show_committed(members));
  const auto version = zxid::of(1, 1);
  members.learn({version, with_version("server.1=a:1:2\nserver.3=c:1:2\n", version)});
  CHECK(status.show_committed(members));
  CHECK_FALSE(status.show_committed(members));
  CHECK(shown().voters.size() == 2);
  CHECK(shown().observers.empty());
}

}  // namespace troupe::broadcast::zab
