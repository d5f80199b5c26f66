#include <algorithm>

#include <troupe/base/check.hpp>

#include "actors/tree/core/policy/records.hpp"
#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

void access_record(std::string_view input) {
  const auto user = tree::parse_user_record(input);
  TROUPE_CHECK(tree::parse_user_record(tree::to_record(user)) == user, "a user survives its text");
  const auto role = tree::parse_role_record(input);
  TROUPE_CHECK(tree::parse_role_record(tree::to_record(role)) == role, "a role survives its text");
  const auto mode = tree::parse_mode_record(input);
  TROUPE_CHECK(mode == access_mode::on || input.starts_with(tree::to_record(mode)),
               "only its own record ends access control");

  const auto path = input.substr(input.rfind('\n') + 1);
  const bool is_covered = std::ranges::any_of(role.grants, [path](const access_grant& grant) {
    return grant.gives(grant_read) && grant.covers(path);
  });
  TROUPE_CHECK((role.find(grant_read, path) != nullptr) == is_covered, "the search misses nothing");
}

}  // namespace troupe::fuzz
