// An election in which a quorum replaces a slow leader.
#include <catch2/catch.hpp>

#include "test/support/child_process.hpp"
#include "test/unit/election/one_server.hpp"

namespace troupe::election::test::avoided_leader {
namespace {

constexpr candidacy avoiding_3{.epoch = 1, .last = {5}, .avoid = {3}};

struct forgets_to_avoid : fast_election {
  using fast_election::fast_election;
  [[nodiscard]] bool avoids(server_id /*server*/) const override { return false; }
};

}  // namespace

TEST_CASE("election: an avoided leader is neither joined, elected nor awaited", "[election]") {
  one_server<> server{1, 3};
  server.look(avoiding_3);
  CHECK(server.hear(3, settled(3, 1)).empty());
  CHECK(server.hear(3, looking(1, for_(3, 1, 9))).empty());
  server.hear(2, looking(1, for_(3, 1, 9)));
  CHECK(server.core.choice() == for_(1));
  server.hear(2, looking(2, for_(2)));
  REQUIRE(server.decided);
  CHECK(server.decided->leader == server_id{2});

  server.settle(2, 2);
  CHECK(server.hear(3, looking(3, for_(3, 1, 9))) == lines{"to 3: has leader 2 of epoch 2"});
}

TEST_CASE("election: the victory of an avoided leader fails an assertion", "[election]") {
  const auto outcome = troupe::test::in_child([] {
    one_server<forgets_to_avoid> server{1, 3};
    server.look(avoiding_3);
    server.hear(3, settled(3, 1));
  });
  CHECK(outcome.says("election 5:"));
}

}  // namespace troupe::election::test::avoided_leader
