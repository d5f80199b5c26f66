// The order in which the tree reports the broadcast's ruling and a missing permission.
#include <catch2/catch.hpp>

#include <troupe/base/membership.hpp>

#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test {

TEST_CASE("members: only a caller with the permission learns of an old member", "[tree][acl]") {
  fixture server;
  member_ruling ruling{member_ruling::action::answer, error_code::reconfig_disabled, "upgrade"};
  const auto error_for = [&](identities caller) {
    const member_request removal{member_request::kind::update, "", "3"};
    auto request = server.request(to_operation(removal), alice, std::move(caller));
    request.ruling = &ruling;
    const auto outcome = server.tree_.preparing().prepare(std::move(request), server.now_);
    return std::get<verdict>(outcome).results.at(0).error;
  };
  CHECK(error_for({}) == error_code::no_auth);
  CHECK(error_for(who({{"super", ""}})) == error_code::reconfig_disabled);
  ruling.needs = 0;  // The option `reconfig` is off.
  CHECK(error_for({}) == error_code::reconfig_disabled);
}

}  // namespace troupe::tree::test
