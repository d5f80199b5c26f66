// Protocol section 6.4: quotas; 6.3: containers and TTL nodes.
#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "actors/tree/core/state/audit.hpp"
#include "actors/tree/core/state/quota.hpp"
#include "test/unit/tree/decisions.hpp"
#include "test/unit/tree/policy_fixture.hpp"
#include "test/unit/tree/reloading.hpp"

using namespace troupe;
using namespace troupe::tree::test;
using code = error_code;

namespace {

void add_quota(fixture& f, const std::string& subject, const std::string& limits) {
  f.one(create("/zookeeper/quota" + subject));
  f.one(create("/zookeeper/quota" + subject + "/zookeeper_limits", limits));
  f.one(create("/zookeeper/quota" + subject + "/zookeeper_stats", "count=0,bytes=0"));
}

troupe::tree::tree_options enforcing() {
  troupe::tree::tree_options options;
  options.enforce_quota = true;
  return options;
}

/// Has one kind of part of each form.
const mount_limits recipe_with_parts{.bulk = true,
                                     .parts = {{.parent = "p/named", .named_by_data = true},
                                               {.parent = "p/inbox", .finish_work = true},
                                               {.parent = "p/*", .slash = '|'}},
                                     .marks_new_work = true};

/// Enforces quotas, and has that recipe at /m.
struct quota_tree : fixture {
  quota_tree() : fixture(enforcing()) {
    for (const char* path :
         {"/m", "/m/p", "/m/p/named", "/m/p/inbox", "/m/p/any", "/zookeeper/quota/m"})
      write(create(path));
    tree_.committed().set_mount("/m", recipe_with_parts);
  }
  std::string usage(const std::string& subject) {
    return data_of("/zookeeper/quota" + subject + "/zookeeper_stats");
  }
};

/// Deletes `from` unless it is empty, and creates `to`.
decide_op moving(const std::string& from, const std::string& to, std::size_t bytes, bool is_new) {
  return decide([=](decision_tree& tree) {
    if (is_new) tree.spare_reserve();
    CHECK(tree.create(create(to, std::string(bytes, 'x')), {}).error == code::ok);
    if (!from.empty()) CHECK(tree.remove(from, any_version) == code::ok);
    return text("done");
  });
}

}  // namespace

TEST_CASE("tree: a subtree is not counted again and again in one moment", "[tree][quota]") {
  fixture f;
  multi_op subtree{{create("/t"), create("/zookeeper/quota/t")}};
  for (int i = 0; i < 1000; ++i)
    subtree.items.emplace_back(create("/t/" + std::to_string(i)));
  REQUIRE(f.write(subtree).back().error == code::ok);
  const std::string limits = "/zookeeper/quota/t/zookeeper_limits";
  multi_op again;
  for (int i = 0; i < 1501; ++i) {
    again.items.emplace_back(create(limits));
    again.items.emplace_back(delete_op{limits});
  }
  CHECK(f.write(again).at(3000).error == code::throttled);
  CHECK(f.one(create(limits)).error == code::ok);
}

TEST_CASE("tree: limits are read leniently", "[tree][quota]") {
  using limits = troupe::tree::quota_limits;
  const auto parse = troupe::tree::parse_quota_limits;
  CHECK(parse("") == limits{});
  CHECK(parse("count=3,bytes=4") == limits{3, 4, -1, -1});
  CHECK(parse("count=1,bytes=2=;byteHardLimit=3;countHardLimit=4") == limits{1, 2, 4, 3});
  CHECK(parse(";;countHardLimit=0,,junk,=,count=,bytes=x") == limits{-1, -1, 0, -1});
  const limits shared{1, 2, 3, 4, true, "billing"};
  CHECK(to_text(shared) == "count=1,bytes=2=;byteHardLimit=4;countHardLimit=3;"
                           "troupe_group:billing=1;troupe_pattern=1");
  CHECK(parse(to_text(shared)) == shared);
}

TEST_CASE("tree: usage is shown in the stats node and follows every change", "[tree][quota]") {
  fixture f;
  const std::string stats = "/zookeeper/quota/app/zookeeper_stats";
  f.one(create("/app", "12345"));
  f.one(create("/app/x", "1"));
  f.one(create("/application", "not below"));
  add_quota(f, "/app", "count=10,bytes=100");
  CHECK(f.data_of(stats) == "count=2,bytes=6");
  const auto before = f.stat_of(stats);
  f.read(exists_op{stats, true});
  f.one(create("/app/y", "22"));
  f.one(set("/app/x", "333"));
  CHECK(f.data_of(stats) == "count=3,bytes=10");
  f.one(delete_op{"/app/x"});
  CHECK(f.data_of(stats) == "count=2,bytes=7");
  auto after = f.stat_of(stats);
  CHECK(after.data_length == 15);
  after.data_length = before.data_length;
  CHECK(after == before);
  CHECK(f.tree_.watches().size() == 1);
  f.one(delete_op{"/app/y"});
  f.one(delete_op{"/app"});
  CHECK(f.data_of(stats) == "count=0,bytes=0");
  f.one(delete_op{stats});
  f.one(delete_op{"/zookeeper/quota/app/zookeeper_limits"});
  CHECK(f.tree_.committed().quotas().empty());
}

TEST_CASE("tree: hard limits refuse, soft ones do not", "[tree][quota]") {
  troupe::tree::tree_options options;
  options.enforce_quota = true;
  fixture f{options};
  f.one(create("/app"));
  add_quota(f, "/app", "count=1,bytes=1=;byteHardLimit=5;countHardLimit=3");
  CHECK(f.error(create("/app/a", "12345")) == code::ok);
  CHECK(f.error(create("/app/b", "1")) == code::quota_exceeded);
  CHECK(f.error(create("/app/a", "1")) == code::node_exists);
  CHECK(f.error(create("/app/b")) == code::ok);
  CHECK(f.error(create("/app/c")) == code::quota_exceeded);
  CHECK(f.error(set("/app/a", "123456", 99)) == code::quota_exceeded);
  CHECK(f.error(set("/app/a", "54321")) == code::ok);
  // As in ZooKeeper, a deletion makes no room within its own multi.
  CHECK(f.errors({delete_op{"/app/b"}, create("/app/c")}) ==
        std::vector<code>{code::ok, code::quota_exceeded});
  f.one(delete_op{"/zookeeper/quota/app/zookeeper_stats"});
  CHECK(f.error(create("/app/c")) == code::quota_exceeded);
  f.one(delete_op{"/zookeeper/quota/app/zookeeper_limits"});
  CHECK(f.error(create("/app/c")) == code::ok);
  fixture lenient;
  lenient.one(create("/app"));
  add_quota(lenient, "/app", "countHardLimit=1");
  CHECK(lenient.error(create("/app/a")) == code::ok);
}

TEST_CASE("tree: neither a multi nor a burst of writes passes a hard limit", "[tree][quota]") {
  fixture f{enforcing()};
  f.one(create("/app"));
  add_quota(f, "/app", "byteHardLimit=5");
  CHECK(f.errors({create("/app/a", "123"), create("/app/b", "123")}) ==
        std::vector<code>{code::ok, code::quota_exceeded});
  CHECK(std::holds_alternative<txn>(f.prepare(create("/app/a", "123"))));
  CHECK(std::holds_alternative<verdict>(f.prepare(create("/app/b", "123"))));
  CHECK(std::holds_alternative<verdict>(f.prepare(set("/app", "123"))));
  CHECK(std::holds_alternative<txn>(f.prepare(delete_op{"/app/a"})));
  CHECK(std::holds_alternative<txn>(f.prepare(create("/app/b", "12345"))));
}

TEST_CASE("tree: hard limits hold for decisions, too", "[tree][quota]") {
  fixture f{enforcing()};
  f.one(create("/app"));
  add_quota(f, "/app", "byteHardLimit=5;countHardLimit=2");
  std::vector<code> errors;
  make(f, [&](decision_tree& tree) {
    errors = {tree.create(create("/app/a", "123456"), {}).error,
              tree.create(create("/app/a", "12345"), {}).error};
    return text("done");
  });
  CHECK(errors == std::vector<code>{code::quota_exceeded, code::ok});
  make(f, [&](decision_tree& tree) {
    errors = {tree.create(create("/app/b"), {}).error};
    return text("done");
  });
  CHECK(errors == std::vector<code>{code::quota_exceeded});
  // The decision's earlier writes count, and it commits although one write was refused.
  make(f, [&](decision_tree& tree) {
    errors = {tree.remove("/app/a", any_version), tree.create(create("/app/b", "12"), {}).error,
              tree.create(create("/app/c"), {}).error};
    return text("done");
  });
  CHECK(errors == std::vector<code>{code::ok, code::ok, code::quota_exceeded});
  CHECK(f.data_of("/app/b") == "12");
}

TEST_CASE("tree: the quota of a group judges a decision as a whole", "[tree][quota]") {
  fixture f{enforcing()};
  f.one(create("/app"));
  // Two znodes with their paths, and 5 bytes of data.
  add_quota(f, "/app", "byteHardLimit=335;countHardLimit=2;troupe_group:team=1");
  CHECK(f.error(moving("", "/app/a", 6, false)) == code::quota_exceeded);
  CHECK(f.error(moving("", "/app/a", 5, false)) == code::ok);
  CHECK(f.error(moving("", "/app/b", 0, false)) == code::quota_exceeded);
  // A recipe that does not mark its new work may replace a znode by a slightly larger one.
  CHECK(f.error(moving("/app/a", "/app/b", 2000, false)) == code::quota_exceeded);
  CHECK(f.error(moving("/app/a", "/app/b", 100, true)) == code::quota_exceeded);
  CHECK(f.error(moving("/app/a", "/app/b", 100, false)) == code::ok);
}

TEST_CASE("tree: a full quota refuses only a recipe's new work", "[tree][quota]") {
  quota_tree f;
  add_quota(f, "/m/a", "byteHardLimit=10");
  const auto in_flight = f.prepare(moving("", "/m/a", 6, true));
  const auto refused = f.prepare(moving("", "/m/p/any/a", 6, true));
  f.tree_.take_effects();
  f.deliver(in_flight);
  f.deliver(refused);
  CHECK(outcomes(f).at(1).reply == "the quota on /m/a allows 10 bytes, and this call needs 12; "
                                   "consume or delete data, or raise the quota");
  CHECK(f.error(moving("", "/m/p/any/a", 4, true)) == code::ok);
  CHECK(f.error(moving("", "/m/p/any/a|b", 5000, false)) == code::ok);
  CHECK(f.usage("/m/a") == "count=3,bytes=5010");
  CHECK(f.error(moving("/m/p/any/a", "/m/a/same", 4, true)) == code::ok);
  CHECK(f.error(moving("", "/m/p/any/ab", 5000, true)) == code::ok);
  // ZooKeeper clients take a message, and report the end of a task.
  CHECK(f.error(create("/m/a/claim", "id")) == code::quota_exceeded);
  CHECK(f.error(create("/m/a/claim", std::string(100, 'x'), node_kind::ephemeral)) ==
        code::quota_exceeded);
  CHECK(f.error(create("/m/a/claim", "id", node_kind::ephemeral)) == code::ok);
  CHECK(f.error(create("/m/p/inbox/a", "report")) == code::ok);
}

TEST_CASE("tree: far above a quota, only a message can be claimed", "[tree][quota]") {
  quota_tree f;
  for (const char* path : {"/m/a", "/m/a/entries", "/m/a/taken"})
    f.one(create(path));
  f.one(create("/m/a/entries/1", std::string(9'998, 'x')));
  add_quota(f, "/m/a", "byteHardLimit=0");
  const auto claim = [&](const char* path) {
    return f.error(create(path, "id", node_kind::ephemeral));
  };
  CHECK(claim("/m/a/first") == code::ok);
  CHECK(claim("/m/a/second") == code::quota_exceeded);
  CHECK(claim("/m/a/taken/2") == code::no_node);
  CHECK(claim("/m/a/taken/1") == code::ok);
}

TEST_CASE("tree: the matches of a pattern, and a group, share one limit", "[tree][quota]") {
  quota_tree f;
  f.one(create("/m/b-1", "123"));
  f.one(create("/m/p/named/7", "timer\nb-2"));
  add_quota(f, "/m/b-*", "byteHardLimit=15");
  CHECK(f.usage("/m/b-*") == "count=0,bytes=0");
  f.one(set("/zookeeper/quota/m/b-*/zookeeper_limits", "byteHardLimit=519;troupe_pattern=1"));
  CHECK(f.usage("/m/b-*") == "count=2,bytes=350");
  add_quota(f, "/m/b-3", "count=5");
  CHECK(f.error(create("/m/b-3", "1234")) == code::quota_exceeded);
  CHECK(f.error(create("/m/p/named/7/x", "1234")) == code::quota_exceeded);
  CHECK(f.error(create("/m/b", "1234")) == code::ok);
  for (const char* subject : {"/m/b", "/other"})
    add_quota(f, subject, "byteHardLimit=335;troupe_group:team=1");
  CHECK(f.error(create("/other", "12")) == code::quota_exceeded);
  f.one(delete_op{"/m/b"});
  CHECK(f.error(create("/other", "12")) == code::ok);
}

TEST_CASE("tree: a team cannot fill the tree with names or ACLs", "[tree][quota]") {
  auto options = enforcing();
  options.max_bytes = 800'000;
  fixture f{options};
  f.one(create("/a"));
  add_quota(f, "/a", "byteHardLimit=1000");
  CHECK(f.data_of("/zookeeper/quota/a/zookeeper_stats") == "count=1,bytes=0");
  f.one(set("/zookeeper/quota/a/zookeeper_limits", "byteHardLimit=1000;troupe_group:a=1"));
  CHECK(f.data_of("/zookeeper/quota/a/zookeeper_stats") == "count=1,bytes=162");
  const auto longest = "/a/" + std::string(675, 'x');
  CHECK(f.error(create(longest + "x")) == code::quota_exceeded);
  CHECK(f.error(moving("", longest + "x", 0, true)) == code::quota_exceeded);
  CHECK(f.error(create(longest)) == code::ok);
  CHECK(f.error(create("/a/b")) == code::quota_exceeded);
  f.one(delete_op{longest});

  const auto with_acl = [&](const char* path, std::size_t name_size) {
    auto op = create(path);
    op.acl.push_back({permission_read, {"digest", std::string(name_size, 'u') + ":hash"}});
    return f.error(op);
  };
  CHECK(with_acl("/a/b", 110'000) == code::ok);
  CHECK(with_acl("/a/c", 2000) == code::quota_exceeded);
  CHECK(with_acl("/a/c", 110'000) == code::ok);  // The tree has this list already.
  CHECK(with_acl("/a/d", 5) == code::ok);
  CHECK(with_acl("/other", 110'001) == code::ok);
  CHECK(with_acl("/a/e", 6) == code::quota_exceeded);
  CHECK(f.error(create("/a/e")) == code::ok);

  // A team with few ACLs has a reserve, and so does the first once it has freed its own.
  f.one(create("/b"));
  add_quota(f, "/b", "byteHardLimit=1000;troupe_group:b=1");
  CHECK(with_acl("/b/a", 15'000) == code::ok);
  CHECK(with_acl("/b/b", 15'001) == code::quota_exceeded);
  CHECK(with_acl("/keeps", 110'000) == code::ok);
  f.one(delete_op{"/a/b"});
  CHECK(with_acl("/a/f", 7) == code::quota_exceeded);
  f.one(set_acl_op{"/a/c", create("/").acl});
  CHECK(with_acl("/a/f", 7) == code::ok);
}

TEST_CASE("tree: usage depends only on the znodes and the mounts", "[tree][quota]") {
  const std::vector<std::string> paths{"/m/a",         "/m/a/b",         "/m/ab",
                                       "/m/p/any/a",   "/m/p/any/a/x",   "/m/p/any/a|b",
                                       "/m/p/named/1", "/m/p/named/1/x", "/m/p/named/2"},
      subjects{"/m", "/m*", "/m/*", "/m/a", "/m/a*", "/m/a/b", "/m/ab", "/m/p", "/m/p/named/1/x"},
      texts{"",
            "a",
            "t\na/b",
            "ab",
            "p/named/1/x",
            "troupe_pattern=1",
            "troupe_group:g=1",
            "troupe_pattern=1;troupe_group:g=1"};
  prng random{1};
  quota_tree f;
  for (const auto* parent : {"/m/a", "/m/p", "/m/p/named", "/m/p/named/1"})
    f.write(create(std::string{"/zookeeper/quota"} + parent));
  for (const auto& subject : subjects)
    f.write(create("/zookeeper/quota" + subject));
  const auto any = [&](const auto& of) { return of.at(random.below(of.size())); };
  auto& state = f.tree_.committed();
  std::int64_t counted = 0;
  for (int step = 0; step < 2000; ++step) {
    const auto path = random.chance(2, 3)
                          ? any(paths)
                          : "/zookeeper/quota" + any(subjects) +
                                (random.chance(1, 4) ? "/zookeeper_stats" : "/zookeeper_limits");
    f.write(random.chance(1, 2)   ? write_op{create(path, any(texts))}
            : random.chance(1, 2) ? write_op{set(path, any(texts))}
                                  : write_op{delete_op{path}});
    if (step % 50 == 20) state.remove_mount("/m");
    if (step % 50 == 25) state.set_mount("/m", {.parts = {{"p"}}});
    if (step % 50 == 30) state.set_mount("/m", recipe_with_parts);
    troupe::tree::audit_state(state);
    if (const auto* quota = state.quotas().find("/m/ab")) counted += quota->usage.count;
    if (step % 200 != 0) continue;
    fixture restarted;
    restarted.tree_.committed().set_mount("/m", recipe_with_parts);
    reload(f, restarted);
    troupe::tree::audit_state(restarted.tree_.committed());
  }
  CHECK(counted > 200);
}

TEST_CASE("tree: a quota warns of a recipe that has not declared its parts", "[tree][quota]") {
  quota_tree f;
  const auto warns = [&] {
    return f.one(access_op{.what = access_op::action::list_quotas}).path.find("may miss data") !=
           std::string::npos;
  };
  add_quota(f, "/m/a", "byteHardLimit=9");
  CHECK_FALSE(warns());
  f.tree_.committed().set_mount("/m", {});
  CHECK(warns());
}

TEST_CASE("tree: a user lists the quotas within its grants", "[tree][quota]") {
  policies::governed_tree server;
  server.allow(grant_read, "/billing-eu");
  server.put("/billing-us");
  for (const std::string subject : {"/billing-*", "/search"}) {
    server.put("/zookeeper/quota" + subject);
    server.one(create("/zookeeper/quota" + subject + "/zookeeper_limits",
                      "byteHardLimit=9;troupe_pattern=1"),
               alice, server.root);
  }
  const auto list = [&](const identities& caller) {
    return server.one(access_op{.what = access_op::action::list_quotas}, alice, caller).path;
  };
  using Catch::Contains;
  CHECK_THAT(list(server.ann), Contains(R"("paths":["/billing-*"],"nodes":1,"bytes":172,)") &&
                                   !Contains("it is not enforced") && !Contains("/search"));
  CHECK_THAT(list(server.root),
             Contains("/billing-*") && Contains("/search") && Contains("it is not enforced"));
  CHECK_THAT(list(server.anonymous), Contains(R"("quotas":[])"));
}

TEST_CASE("tree: a container goes after its last child", "[tree][reap]") {
  fixture f;
  f.one(create("/c", "", node_kind::container));
  f.one(create("/never", "", node_kind::container));
  CHECK(f.tree_.reap(f.now_, 10).empty());
  f.one(create("/c/x"));
  CHECK(f.tree_.reap(f.now_, 10).empty());
  f.one(delete_op{"/c/x"});
  CHECK(f.tree_.reap(f.now_, 0).empty());
  // A child in flight keeps it.
  const auto child = f.prepare(create("/c/y"));
  CHECK(f.tree_.reap(f.now_, 10).empty());
  const auto gone = f.prepare(delete_op{"/c/y"});
  const auto reaped = f.tree_.reap(f.now_, 10);
  REQUIRE(reaped.size() == 1);
  CHECK(reaped[0].kind == txn_kind::reap);
  CHECK(f.tree_.reap(f.now_, 10).empty());
  f.read(exists_op{"/c", true});
  f.deliver(child);
  f.deliver(gone);
  f.tree_.take_effects();
  f.deliver(reaped[0]);
  f.effects_ = f.tree_.take_effects();
  CHECK(f.events() == std::vector<std::string>{"deleted /c 1"});
  CHECK(f.effects_.size() == 1);
  CHECK(f.exists("/never"));
}

TEST_CASE("tree: aged nodes go, counted from their last change of data", "[tree][reap]") {
  troupe::tree::tree_options options;
  options.extended_types = true;
  options.container_never_used = milliseconds{50};
  fixture f{options};
  f.one(with_ttl("/t", 100));
  f.one(create("/c", "", node_kind::container));
  const auto after = [&](std::int64_t ms) { return wall_time{f.now_.ms + ms}; };
  CHECK(f.tree_.reap(after(50), 10).empty());
  f.one(create("/t/x"));
  const auto unused = f.tree_.reap(after(51), 10);
  REQUIRE(unused.size() == 1);
  CHECK(std::get<change::delete_node>(unused[0].changes.at(0)).path == "/c");
  f.deliver(unused[0]);
  f.one(set("/t", "touch"));
  f.one(delete_op{"/t/x"});
  CHECK(f.tree_.reap(after(99), 10).empty());
  const auto reaped = f.tree_.reap(after(100), 10);
  REQUIRE(reaped.size() == 1);
  CHECK(std::get<change::delete_node>(reaped[0].changes.at(0)).path == "/t");
}
