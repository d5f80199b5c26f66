/// A leading tree with an administrator, for the tests of access control.
#pragma once

#include <catch2/catch.hpp>

#include <string>
#include <utility>

#include <troupe/base/access_policy.hpp>

#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test::policies {

using action = access_op::action;

inline identities sasl_client(const std::string& name) {
  return who({{"ip", "10.0.0.7"}, {"sasl", name}});
}

inline access_op granting(std::string role, std::int32_t permissions, std::string path) {
  return {.what = action::grant,
          .role = std::move(role),
          .path = std::move(path),
          .permissions = permissions};
}

inline access_op switching_to(access_mode mode) { return {.what = action::set_mode, .mode = mode}; }

/// The deployment file names `root`, and the user ann has the role `team`, which has no grant yet.
struct governed_tree : fixture {
  explicit governed_tree(access_mode mode = access_mode::on, const tree_options& options = {})
      : fixture(options) {
    access().set_admins({{"sasl", "root"}});
    administer({.what = action::add_user, .user = "ann", .subjects = {{"sasl", "ann"}}});
    administer(granting("team", grant_read, "/unused"));
    administer({.what = action::revoke, .role = "team", .path = "/unused", .permissions = 1});
    administer({.what = action::assign_role, .user = "ann", .role = "team"});
    administer(switching_to(mode));
  }

  authorizer& access() { return tree_.committed().access(); }
  const access_policy& policy() { return access().policy(); }
  write_result attempt(access_op op) { return one(std::move(op), alice, root); }
  /// Returns the answer to an operation that must succeed.
  std::string administer(access_op op) {
    auto result = attempt(std::move(op));
    INFO(result.path);
    REQUIRE(result.error == error_code::ok);
    return std::move(result.path);
  }
  void allow(std::int32_t permissions, std::string path) {
    administer(granting("team", permissions, std::move(path)));
  }
  void put(const std::string& path) {
    REQUIRE(error(create(path, "1"), alice, root) == error_code::ok);
  }
  error_code ann_writes(write_op op) { return write(std::move(op), alice, ann).back().error; }
  error_code ann_reads(read_op op) { return read(std::move(op), ann).error; }

  const identities root = sasl_client("root"), ann = sasl_client("ann");
  const identities anonymous = who({{"ip", "10.0.0.8"}}), super_user = who({{"super", ""}});
};

}  // namespace troupe::tree::test::policies
