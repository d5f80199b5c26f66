// The tree's assertions: each planted bug trips one, and no stored transaction or snapshot does.
#include <catch2/catch.hpp>

#include <array>

#include <troupe/base/prng.hpp>

#include "actors/tree/core/deciding/checks.hpp"
#include "actors/tree/core/state/audit.hpp"
#include "test/support/child_process.hpp"
#include "test/unit/tree/reloading.hpp"

namespace troupe::tree::test::invariants {
namespace {

/// Lets a planted bug change a table behind the back of its owner.
template <class Table>
Table& writable(const Table& table) {
  return const_cast<Table&>(table);
}

/// A tree with one of everything that it counts or indexes.
struct victim : fixture {
  victim() {
    committed.set_mount("/mount", {});
    for (const char* path :
         {"/mount", "/leaf", "/dir", "/dir/a", "/dir/b", "/limited", "/zookeeper/quota/limited",
          "/zookeeper/quota/limited/zookeeper_limits"})
      write(create(path));
    write(ephemeral("/owned"));
    write(create("/container", "", node_kind::container));
    pending.begin(next(), now_);
  }

  node& at(std::string_view path) { return *nodes.find(path); }
  [[nodiscard]] zxid next() const { return committed.applied().next(); }
  /// Merges the draft, and reports it as applied although the state lacks it.
  void merge_and_skip() {
    pending.merge();
    pending.applied(next());
  }

  state& committed = tree_.committed();
  node_store& nodes = writable(committed.nodes());
  session_table& sessions = writable(committed.sessions());
  quota_table& quotas = writable(committed.quotas());
  overlay pending{committed};
};

struct planted_bug {
  const char* assertion;
  void (*run)(victim& tree);
};

/// Each corrupts the state silently.
const planted_bug silent_bugs[] = {
    {"counts its children", [](victim& tree) { tree.at("/dir/b") = tree.at("/dir/a"); }},
    {"counts its descendants",
     [](victim& tree) {
       const node stale = tree.at("/leaf");
       tree.write(create("/leaf/child"));
       tree.at("/leaf") = stale;
     }},
    {"finds each child",
     [](victim& tree) { tree.nodes.insert(tree.at("/dir"), "a", node_kind::persistent, 0); }},
    {"owns each znode in its index", [](victim& tree) { tree.sessions.own(bob, "/owned"); }},
    {"is counted and indexed", [](victim& tree) { tree.sessions.disown(alice, "/owned"); }},
    {"listed as ending",
     [](victim& tree) {
       writable(*tree.sessions.find(bob)).timeout = ending_timeout(close_cause::expired);
     }},
    {"listed for the reaper", [](victim& tree) { writable(tree.committed.reapable()).clear(); }},
    {"the bytes of all paths and data",
     [](victim& tree) { tree.nodes.set_data(tree.at("/leaf"), std::string_view{"uncounted"}); }},
    {"a mount counts", [](victim& tree) { writable(tree.committed.mounts()).grow("/mount", 1); }},
    {"exactly the quotas", [](victim& tree) { tree.quotas.clear(); }},
    {"a quota's usage is that",
     [](victim& tree) { tree.quotas.adjust("/limited", tree.at("/limited"), {1, 0}); }},
    {"a group's usage is the sum",
     [](victim& tree) { ++tree.quotas.find("/limited")->shared->usage.count; }},
    {"exactly the ACLs in use",
     [](victim& tree) { writable(tree.committed.acls()).acquire(open_acl); }},
    {"the digest is that", [](victim& tree) { ++tree.at("/leaf").version; }},
};

/// Each trips its assertion in ordinary operation.
const planted_bug operating_bugs[] = {
    {"the digest is that",
     [](victim& tree) {
       ++tree.at("/leaf").version;
       for (int i = 0; i < 16; ++i)
         tree.write(set("/dir", ""));
     }},
    {"a first child exactly if",
     [](victim& tree) {
       tree.write(create("/leaf/a"));
       const node stale = tree.at("/leaf/a");
       tree.write(create("/leaf/b"));
       node& older = tree.at("/leaf/a");
       older = stale;
       tree.nodes.erase(older);
     }},
    {"in its owner's index",
     [](victim& tree) {
       tree.sessions.disown(alice, "/owned");
       tree.write(delete_op{"/owned"});
     }},
    {"a deleted znode's bytes were counted",
     [](victim& tree) {
       tree.nodes.set_data(tree.at("/leaf"), std::string_view{std::string(5000, 'x')});
       tree.write(delete_op{"/leaf"});
     }},
    {"usage is never negative",
     [](victim& tree) {
       tree.quotas.adjust("/limited", tree.at("/limited"), {-1, 0});
       tree.write(delete_op{"/limited"});
     }},
    {"ordered index has all children",
     [](victim& tree) {
       (void)tree.pending.children_after("/dir", &tree.at("/dir"), "", 1);
       tree.nodes.insert(tree.at("/dir"), "c", node_kind::persistent, 0);
       (void)tree.pending.children_after("/dir", &tree.at("/dir"), "", 1);
     }},
    {"only an existing child",
     [](victim& tree) { draft_deletion(tree.pending, "/leaf/x", tree.pending.look("/leaf/x")); }},
    {"zxids in flight have no gaps",
     [](victim& tree) {
       tree.pending.merge();
       tree.pending.begin(tree.next().next().next(), tree.now_);
       tree.pending.merge();
     }},
    {"merged or dropped",
     [](victim& tree) {
       tree.pending.put("/leaf", tree.pending.look("/leaf"));
       tree.pending.applied(tree.committed.applied());
     }},
    {"the overlay is empty",
     [](victim& tree) {
       tree.pending.remember(alice, 1);
       tree.pending.drop();
       tree.pending.applied(tree.committed.applied());
     }},
    {"a znode is applied as it was prepared",
     [](victim& tree) {
       auto parent = tree.pending.look("/dir");
       ++parent.num_children;
       tree.pending.put("/dir", std::move(parent));
       tree.merge_and_skip();
     }},
    {"a session is applied as it was prepared",
     [](victim& tree) {
       tree.pending.close(bob);
       tree.merge_and_skip();
     }},
};

void expect_assertion(const planted_bug& bug, bool then_audit) {
  const auto outcome = troupe::test::in_child([&] {
    victim tree;
    audit_state(tree.committed);
    bug.run(tree);
    if (then_audit) audit_state(tree.committed);
  });
  CAPTURE(bug.assertion, outcome.said);
  CHECK(outcome.aborted);
  CHECK(outcome.says(bug.assertion));
}

/// A change that no leader has checked. Few paths and sessions make it fit the tree often.
txn_change unchecked_change(prng& random) {
  static constexpr auto paths = std::to_array<const char*>(
      {"", "/", "a", "/a", "//a", "/a/", "/a/b", "/a//b", "/a/b/c", "/mount", "//mount", "/mount/x",
       "/zookeeper/quota/a", "/zookeeper/quota/a/zookeeper_limits",
       "/zookeeper/quota/a/zookeeper_stats", "/zookeeper/quota/zookeeper",
       "/zookeeper/quota/zookeeper/zookeeper_stats", "/zookeeper/config"});
  const std::string path = paths.at(random.below(paths.size()));
  const session_id session{random.below(3)};
  const auto number = static_cast<std::int32_t>(random.below(7)) - 3;
  const std::string text(random.below(2000), 'x');
  const blob data = random.chance(1, 4) ? blob{} : blob{std::string_view{text}};
  const acl list = random.chance(1, 3) ? acl{} : random.chance(1, 2) ? open_acl : read_acl;
  switch (random.below(8)) {
  case 0:
    return change::delete_node{path};
  case 1:
    return change::set_data{path, data, number};
  case 2:
    return change::set_acl{path, list, number};
  case 3:
    return change::create_session{session, milliseconds{number}};
  case 4:
    return change::close_session{session, close_cause::expired};
  default:
    const auto kind = static_cast<node_kind>(random.below(4));
    return change::create_node{path, data, list, kind, number, session, number};
  }
}

}  // namespace

TEST_CASE("tree: planted bugs trip the assertions", "[tree][invariants]") {
  for (const auto& bug : silent_bugs)
    expect_assertion(bug, true);
  for (const auto& bug : operating_bugs)
    expect_assertion(bug, false);
}

TEST_CASE("tree: no transaction in a log trips an assertion", "[tree][invariants]") {
  std::size_t applied = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    prng random{seed};
    fixture server;
    server.tree_.stop_leading();
    auto& committed = server.tree_.committed();
    committed.set_mount("/mount", {});
    for (int i = 0; i < 500; ++i) {
      txn logged;
      logged.zxid = committed.applied().next();
      logged.changes.push_back(unchecked_change(random));
      if (server.tree_.replay(logged).empty()) ++applied;
      audit_state(committed);
    }
    fixture restarted;
    restarted.tree_.committed().set_mount("/mount", {});
    reload(server, restarted);
    audit_state(restarted.tree_.committed());
  }
  CHECK(applied > 1000);
}

TEST_CASE("tree: a snapshot's path with an empty name is refused", "[tree][invariants]") {
  state loaded;
  snapshot_loader loader{loaded, zxid::of(1, 1), 0, nullptr};
  REQUIRE(loader.add(snapshot::header{zxid::of(1, 1), 0}).empty());
  REQUIRE(loader.add(snapshot::access_list{0, open_acl}).empty());
  snapshot::znode record;
  record.path = "/";
  REQUIRE(loader.add(record).empty());
  record.path = "//a";
  CHECK_THAT(loader.add(record), Catch::Contains("is invalid"));
}

}  // namespace troupe::tree::test::invariants
