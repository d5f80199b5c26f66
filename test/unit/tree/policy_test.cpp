// The effect of grants on requests to the tree.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include "test/unit/tree/decisions.hpp"
#include "test/unit/tree/policy_fixture.hpp"

namespace troupe::tree::test::policies {
namespace {

using enum error_code;

write_op as_script(script_step step) { return script_op{{std::move(step)}}; }

std::vector<read_op> reads_of(const std::string& path) {
  return {exists_op{path, true},
          get_data_op{path, true},
          get_acl_op{path},
          get_children_op{path, true},
          add_watch_op{path},
          add_watch_op{path, watch_mode::persistent_recursive},
          get_all_children_number_op{path}};
}

std::vector<write_op> writes_of(const std::string& path) {
  return {create(path),
          sequential(path + "/n-"),
          delete_op{path},
          set(path, "2"),
          set_acl_op{path, open_acl},
          multi_op{{check_op{path}}},
          as_script({check_absent_op{path}}),
          as_script({create_if_absent_op{create(path)}}),
          as_script({create_with_parents_op{create(path + "/a/b"), open_acl}}),
          as_script({delete_tree_op{path, 10}}),
          as_script({add_op{path, 1}}),
          as_script({guard_op{path, zxid{1}}}),
          as_script({choose_op{{{check_absent_op{path}}}, {}, {}}})};
}

}  // namespace

TEST_CASE("policy: the denial of a create-or-set names the permission to write", "[policy]") {
  governed_tree server;
  const choose_op put{{{check_absent_op{"/x"}}}, {{create("/x")}}, {{set("/x", "2")}}};
  const auto result = server.write(as_script({put}), alice, server.ann).back();
  CHECK_THAT(std::string{denial_of(result)}, Catch::Contains("lacks the permission write on /x"));
}

TEST_CASE("policy: without a grant, an existing znode and a missing one look the same",
          "[policy]") {
  governed_tree server;
  server.allow(grant_admin, "/own");
  const auto answers = [&](const identities& caller) {
    std::vector<std::string> reasons;
    for (auto& op : reads_of("/other/x")) {
      const auto result = server.read(std::move(op), caller);
      CHECK(result.error == no_auth);
      reasons.emplace_back(denial_of(result));
    }
    for (auto& op : writes_of("/other/x")) {
      const auto result = server.write(std::move(op), alice, caller).back();
      CHECK(result.error == no_auth);
      reasons.emplace_back(denial_of(result));
    }
    for (const auto& reason : reasons)
      CHECK_THAT(reason, Catch::Contains(" on /other/x"));
    server.read(set_watches_op{{}, {"/other/x"}, {"/other/x"}, {"/other/x"}, {}, {}}, caller);
    CHECK(server.events().empty());
    CHECK(server.read(check_watches_op{"/other/x"}, caller).error == no_auth);
    CHECK(server.read(remove_watches_op{"/other/y"}, caller).error == ok);
    const auto both = multi_read_op{{get_data_op{"/other/x"}, get_children_op{"/other/x"}}};
    for (const auto& item : server.read(both, caller).items)
      CHECK(item.error == no_auth);
    return reasons;
  };
  // A generator outlives `server`, so it must not refer to it.
  const std::vector<identities> callers{server.ann, server.anonymous, identities{}};
  const auto& caller = callers.at(GENERATE(0U, 1U, 2U));
  const auto while_missing = answers(caller);
  for (const auto* path : {"/other", "/other/x", "/other/x/a"}) {
    server.put(path);
    CHECK(server.events().empty());
  }
  CHECK(answers(caller) == while_missing);
}

TEST_CASE("policy: a request needs its own permission, and the ACL", "[policy]") {
  governed_tree server;
  server.put("/a");
  server.allow(grant_read, "/a");
  for (auto& op : reads_of("/a"))
    CHECK(server.ann_reads(op) == ok);
  CHECK(denial_of(server.one(create("/a/b"), alice, server.ann)) ==
        "user ann lacks the permission write on /a/b: no assigned role grants it; ask an "
        "administrator for a grant");
  server.allow(grant_write, "/a");
  CHECK(server.ann_writes(create("/a/b")) == ok);
  CHECK(server.ann_writes(set("/a/b", "x")) == ok);
  CHECK(server.ann_writes(delete_op{"/a/b"}) == ok);
  CHECK(server.ann_writes(create("/ab")) == no_auth);
  CHECK(server.ann_writes(set_acl_op{"/a", read_acl}) == no_auth);
  server.allow(grant_admin, "/a");
  CHECK(server.ann_writes(set_acl_op{"/a", read_acl}) == ok);
  CHECK(denial_of(server.one(set("/a", "x"), alice, server.ann)) ==
        "user ann lacks the permission write on /a: access control grants it, but an ACL denies "
        "it, and both must allow it");
  CHECK(server.error(set("/a", "x"), alice, server.root) == no_auth);
  CHECK(server.error(set("/a", "x"), alice, server.super_user) == ok);
}

TEST_CASE("policy: a multi fails at the operation without a grant", "[policy]") {
  governed_tree server;
  server.allow(grant_write, "/a*");
  const auto results = server.write(multi_op{{create("/a1"), create("/b")}}, alice, server.ann);
  CHECK_THAT(std::string{denial_of(results.at(1))}, Catch::Contains("write on /b"));
  CHECK(server.read(exists_op{"/a1"}, server.root).error == no_node);
}

TEST_CASE("policy: a client can find and create the ancestors of its znodes, and no more",
          "[policy]") {
  governed_tree server;
  server.allow(grant_read | grant_write, "/apps/eu/shop");
  CHECK(server.ann_reads(exists_op{"/apps"}) == no_node);
  CHECK(server.ann_writes(create("/apps/eu")) == no_node);
  auto closed = create("/apps");
  closed.acl = read_acl;
  for (const auto& harmful : {closed, create("/apps", "data"), ephemeral("/apps")})
    CHECK(server.ann_writes(harmful) == no_auth);
  CHECK(server.ann_writes(create("/apps", "", node_kind::container)) == ok);
  CHECK(server.ann_writes(create("/apps", "data")) == node_exists);
  CHECK(server.ann_writes(
            as_script({create_with_parents_op{create("/apps/eu/shop/a"), open_acl}})) == ok);

  const auto ancestor = server.read(exists_op{"/apps"}, server.ann);
  CHECK(ancestor.error == ok);
  CHECK(ancestor.stat.num_children == 0);
  CHECK(ancestor.stat.czxid == zxid{});
  CHECK(server.ann_reads(exists_op{.path = "/apps", .needs_read_grant = true}) == no_auth);
  CHECK(server.ann_reads(get_children_op{"/apps"}) == no_auth);
  CHECK(server.ann_writes(set("/apps", "x")) == no_auth);
  CHECK(server.ann_writes(create("/apps/us")) == no_auth);
  CHECK(server.ann_writes(as_script({delete_tree_op{"/apps", 10}})) == no_auth);
  CHECK(server.ann_reads(get_data_op{"/zookeeper/config"}) == ok);
  CHECK(server.read(get_data_op{"/zookeeper/config"}, server.anonymous).error == no_auth);
}

TEST_CASE("policy: a revocation stops the events of existing watches", "[policy]") {
  governed_tree server;
  server.allow(grant_read, "/a");
  REQUIRE(server.ann_reads(add_watch_op{"/a", watch_mode::persistent_recursive}) == ok);
  server.put("/a");
  CHECK(server.events() == std::vector<std::string>{"created /a 1"});
  server.administer({.what = action::unassign_role, .user = "ann", .role = "team"});
  server.put("/a/b");
  CHECK(server.events().empty());
}

TEST_CASE("policy: the leader applies a revocation that is still in flight", "[policy]") {
  governed_tree server;
  server.allow(grant_write, "/a");
  const auto revocation =
      server.prepare(access_op{.what = action::remove_user, .user = "ann"}, alice, server.root);
  CHECK(std::holds_alternative<verdict>(server.prepare(create("/a"), alice, server.ann)));
  SECTION("and keeps it after the commit") {
    server.deliver(revocation);
    CHECK(server.ann_writes(create("/a")) == no_auth);
  }
  SECTION("and forgets it with the leadership") {
    server.tree_.stop_leading();
    server.tree_.lead(2, {});
    CHECK(server.ann_writes(create("/a")) == ok);
  }
}

TEST_CASE("policy: a decision asks for the grant and the ACL", "[policy]") {
  governed_tree server;
  server.put("/q");
  server.allow(grant_write, "/q/own");
  const auto outcome = make(server, [&](decision_tree& view) {
    CHECK_FALSE(view.allows("/q", permission_create, server.ann));
    CHECK(view.allows_object("/q/own", "/q", permission_create, server.ann));
    CHECK_FALSE(view.allows_object("/q/other", "/q", permission_create, server.ann));
    CHECK(view.allows_object({}, "/q", permission_create, server.anonymous));
    CHECK_FALSE(view.allows_object("/q/own", {}, permission_read, server.ann));
    CHECK(view.policy().is_admin(server.root));
    CHECK(view.set_data("/zookeeper/access", text("mode off\n"), any_version) == no_auth);
    return blob{};
  });
  CHECK(outcome.error == ok);
}

TEST_CASE("policy: audit-only denies nothing, and reports each missing grant once", "[policy]") {
  governed_tree server{access_mode::audit_only};
  server.allow(grant_read, "/a/b");
  CHECK(server.ann_reads(exists_op{"/a"}) == no_node);
  CHECK(server.ann_writes(create("/c", "data")) == ok);
  CHECK(server.ann_writes(set("/c", "data")) == ok);
  CHECK(server.read(exists_op{"/c"}, server.anonymous).stat.data_length == 4);
  CHECK(server.access().take_missing_grants() ==
        std::vector<missing_grant>{{"user ann", "write", "/c"},
                                   {"anonymous client 10.0.0.8", "read", "/c"}});
}

TEST_CASE("policy: no client reads, watches or changes the policy's znodes", "[policy]") {
  tree_options options;
  options.skip_acl = GENERATE(false, true);
  governed_tree server{GENERATE(access_mode::off, access_mode::on), options};
  for (const auto& caller : {server.root, server.super_user}) {
    for (const std::string path : {"/zookeeper/access/users", "/zookeeper/access/users/ann"}) {
      for (auto& op : reads_of(path))
        CHECK(server.read(op, caller).error == no_auth);
      for (auto& op : std::vector<write_op>{create(path + "/x"), set(path, ""), delete_op{path},
                                            set_acl_op{path, open_acl}})
        CHECK(server.error(op, alice, caller) == no_auth);
    }
    CHECK(server.error(delete_op{"/zookeeper/access"}, alice, caller) == not_empty);
    CHECK(server.error(as_script({delete_tree_op{"/zookeeper/access", 99}}), alice, caller) ==
          no_auth);
    auto forged = create("/forged");
    forged.acl = policy_acl();
    CHECK(server.error(forged, alice, caller) == invalid_acl);
  }
  server.read(add_watch_op{"/", watch_mode::persistent_recursive}, server.super_user);
  server.allow(grant_read, "/new");
  CHECK(server.events().empty());
}

TEST_CASE("policy: undo is for administrators, and never touches the policy", "[policy]") {
  governed_tree server;
  server.allow(grant_admin, "/a");
  const auto begin_undo = [&](const char* path, const identities& caller) {
    return server.error(revert_op{path, {}, {}, {}, root_requirement::none}, alice, caller);
  };
  CHECK(begin_undo("/a", server.ann) == no_auth);
  CHECK(begin_undo("/zookeeper/access", server.root) == bad_arguments);
  REQUIRE(begin_undo("/", server.root) == ok);
  const revert_step step{revert_step::action::set_data, create("/zookeeper/access", "mode off\n")};
  CHECK(server.error(revert_op{"/", server.tree_.committed().applied(), {step}}, alice,
                     server.root) == bad_arguments);
}

TEST_CASE("policy: once an administrator is configured, only administrators change quotas",
          "[policy]") {
  governed_tree server{access_mode::off};
  const auto limits = create("/zookeeper/quota/troupe");
  CHECK(denial_of(server.one(limits, alice, server.ann)) ==
        "user ann is not an administrator, and only administrators change /zookeeper/quota; "
        "log in as an administrator");
  CHECK(server.error(limits, alice, server.root) == ok);
  CHECK(server.ann_writes(set(limits.path, "x")) == no_auth);
  CHECK(server.ann_writes(delete_op{limits.path}) == no_auth);
  CHECK(server.ann_writes(set_acl_op{"/zookeeper/quota", read_acl}) == no_auth);
  CHECK(server.ann_reads(get_data_op{limits.path}) == ok);
  server.access().set_admins({});
  CHECK(server.ann_writes(delete_op{limits.path}) == ok);
}

}  // namespace troupe::tree::test::policies
