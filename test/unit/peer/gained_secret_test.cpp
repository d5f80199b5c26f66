// Links of an ensemble that gains a secret while it runs.
#include <catch2/catch.hpp>

#include "test/unit/peer/connection_pair.hpp"

namespace troupe::test {
namespace {

/// The steps from no secret to a demanded one.
enum class secret_stage : std::uint8_t { none, offered, demanded };

void enter_stage(link_end& end, secret_stage stage, const std::string& secret = "s") {
  end.own.secret = stage == secret_stage::none ? "" : secret;
  end.own.trusts_network = stage != secret_stage::demanded;
  if (end.made) end->review_secret();
}

struct staged_pair {
  staged_pair(secret_stage of_dialer, secret_stage of_acceptor) {
    dialer.level = acceptor.level = feature_level::v0_9;
    enter_stage(dialer, of_dialer);
    enter_stage(acceptor, of_acceptor);
  }
  void begin() {
    dialer.dial(1);
    acceptor.accept();
  }
  void link() {
    begin();
    talk(dialer, acceptor);
  }
  link_end dialer{3}, acceptor{1};
};

}  // namespace

TEST_CASE("peer secret: neighbouring stages link, and use the secret if both have it") {
  const auto of_dialer = static_cast<secret_stage>(GENERATE(0, 1, 2));
  const auto of_acceptor = static_cast<secret_stage>(GENERATE(0, 1, 2));
  CAPTURE(of_dialer, of_acceptor);
  staged_pair pair{of_dialer, of_acceptor};
  pair.link();
  const bool both_have_it = std::min(of_dialer, of_acceptor) != secret_stage::none;
  const bool links = both_have_it || std::max(of_dialer, of_acceptor) != secret_stage::demanded;
  CHECK(pair.dialer.is_up() == links);
  CHECK(pair.acceptor.is_up() == links);
  CHECK(pair.dialer->has_proven_secret() == both_have_it);
  CHECK(pair.acceptor->has_proven_secret() == both_have_it);
}

TEST_CASE("peer secret: a link proves the secret later, and then outlasts the demand") {
  staged_pair pair{secret_stage::none, secret_stage::none};
  const bool dialer_is_first = GENERATE(false, true);
  const bool during_handshake = GENERATE(false, true);
  pair.begin();
  if (!during_handshake) talk(pair.dialer, pair.acceptor);
  for (const auto stage : {secret_stage::offered, secret_stage::demanded}) {
    for (const bool is_dialer : {dialer_is_first, !dialer_is_first}) {
      enter_stage(is_dialer ? pair.dialer : pair.acceptor, stage);
      talk(pair.dialer, pair.acceptor);
      REQUIRE((pair.dialer.is_up() && pair.acceptor.is_up()));
    }
  }
  CHECK((pair.dialer->has_proven_secret() && pair.acceptor->has_proven_secret()));
}

TEST_CASE("peer secret: the demand closes a link whose other end lacks the secret") {
  staged_pair pair{secret_stage::none, secret_stage::none};
  pair.link();
  const bool member_dials = GENERATE(false, true);
  auto& member = member_dials ? pair.dialer : pair.acceptor;
  auto& other = member_dials ? pair.acceptor : pair.dialer;
  enter_stage(member, secret_stage::offered);
  if (GENERATE(false, true)) enter_stage(other, secret_stage::offered, "another");
  carry(pair.dialer, pair.acceptor);
  CHECK(pair.acceptor->output().empty());  // A dialer gets no proof before it has given one.
  REQUIRE(member.is_up());
  enter_stage(member, secret_stage::demanded);
  CHECK(member.has_ended());
  CHECK_THAT(member->why(), Catch::Matchers::Contains("has not proven the secret"));
}

TEST_CASE("peer secret: a demand during the handshake admits no link without the secret") {
  staged_pair pair{secret_stage::none, secret_stage::offered};
  pair.begin();
  carry(pair.dialer, pair.acceptor);
  enter_stage(pair.acceptor, secret_stage::demanded);
  talk(pair.dialer, pair.acceptor);
  CHECK_FALSE(pair.acceptor->was_up());
}

TEST_CASE("peer secret: a server of level 8 gets neither a late proof nor a ping") {
  staged_pair pair{secret_stage::offered, secret_stage::none};
  pair.acceptor.level = feature_level::v0_8;
  pair.link();
  REQUIRE(pair.dialer.is_up());
  pair.dialer->review_secret();
  pair.dialer->send_ping(7, {});
  CHECK(pair.dialer->output().empty());
}

}  // namespace troupe::test
