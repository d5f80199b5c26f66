#include <string>

#include <troupe/base/check.hpp>
#include <troupe/base/membership.hpp>

#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

void member_list(std::string_view input) {
  auto operation = to_operation({});
  operation.data = blob{input};
  if (const auto request = to_member_request(operation)) {
    TROUPE_CHECK(to_member_request(to_operation(*request))->members == request->members,
                 "a request survives its encoding");
  }
  const auto list = parse_members(input);
  if (!list) {
    TROUPE_CHECK(!list.error().message.empty(), "an error has a reason");
    return;
  }
  const auto again = parse_members(list->text());
  TROUPE_CHECK(again && *again == *list, "a stored list reads as the list that was accepted");
  if (!find_problem(*list)) {
    const auto voters = list->voters();
    TROUPE_CHECK(voters.is_quorum(voters.voters()), "all voters of a valid list are a quorum");
  }
}

}  // namespace troupe::fuzz
