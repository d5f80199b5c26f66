// Which members run although they have no link.
#include "actors/peer/core/member_survey.hpp"

#include <catch2/catch.hpp>

namespace troupe::peer {
namespace {

TEST_CASE("peer: a member that only answers probes is waiting", "[peer][health]") {
  using evidence::contact;
  const server_id other{2};
  history_info no_data;
  no_data.empty = true;
  member_survey survey;
  survey.set_members({1}, {{1}, other});
  CHECK(survey.waiting().empty());
  survey.record({{other, contact::answered, no_data}, 7});
  CHECK_THAT(survey.waiting().at(other), Catch::Matchers::Contains("waits for data"));
  survey.record({{other, contact::linked, no_data}, 7});
  CHECK(survey.waiting().empty());
  survey.unlink(other, true);
  CHECK(survey.waiting().empty());
  survey.record({{other, contact::answered, no_data}, 8});
  CHECK(survey.waiting().size() == 1);
  survey.record({{other, contact::unreachable, {}}});
  CHECK(survey.waiting().empty());
}

}  // namespace
}  // namespace troupe::peer
