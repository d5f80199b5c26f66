#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/tree/change_reader.hpp"
#include "test/unit/tree/decisions.hpp"
#include "test/unit/tree/generator.hpp"

using namespace troupe;
using namespace troupe::tree::test;
using role::tree::tree_change;
using strings = std::vector<std::string>;

namespace {

troupe::tree::tree_options window_of(std::size_t bytes) {
  troupe::tree::tree_options options;
  options.change_window_bytes = bytes;
  return options;
}

/// A tree that keeps its newest changes.
struct followed : fixture {
  explicit followed(std::size_t most_bytes = 1 << 20) : fixture(window_of(most_bytes)) {}
  void make(write_op op, session_id session = alice, identities ids = {}) {
    deliver(prepare(std::move(op), session, std::move(ids)));
  }
  role::tree::changes ask(zxid after, const std::string& prefix = "/", identities ids = {},
                          std::size_t most_bytes = 1 << 20) const {
    role::tree::read_changes asked;
    asked.token = 5;
    asked.prefix = prefix;
    asked.after = after;
    asked.who = std::move(ids);
    asked.most_bytes = most_bytes;
    auto answer = troupe::tree::read_changes(tree_.committed(), tree_.changes(), asked);
    CHECK(answer.token == 5);
    return answer;
  }
  const troupe::tree::change_feed& window = tree_.changes();
};

strings words(const role::tree::changes& answer) {
  static const char* const kinds[] = {"created", "deleted", "changed", "acl", "present", "skipped"};
  strings all;
  for (const auto& one : answer.changes)
    all.push_back(std::string{kinds[static_cast<int>(one.what)]} + " " + one.path +
                  (one.data.size() > 0 ? " " + std::string{one.data.view()} : ""));
  return all;
}

}  // namespace

TEST_CASE("changes: come in order, with data, below the prefix", "[tree]") {
  followed f;
  const auto start = f.tree_.committed().applied();
  f.make(create("/a", "1"));
  f.make(create("/ab", "2"));
  f.make(multi_op{{create("/a/x", "3"), check_op{"/a"}, set("/a", "4")}});
  f.make(set_acl_op{"/a/x", open_acl});
  f.make(delete_op{"/a/x"});
  f.make(ephemeral("/a/e"), bob);
  f.make(close_session_op{}, bob);
  CHECK(words(f.ask(start, "/a")) == strings{"created /a 1", "created /a/x 3", "changed /a 4",
                                             "acl /a/x", "deleted /a/x", "created /a/e",
                                             "deleted /a/e"});
  CHECK(words(f.ask(start, "/ab")) == strings{"created /ab 2"});
  const auto all = f.ask(start);
  CHECK(all.changes.size() == 8);
  CHECK(all.through == f.tree_.committed().applied());
  CHECK_FALSE(all.more);
  CHECK(all.changes[3].stat.version == 1);
  const auto* x = f.tree_.committed().find("/a");
  CHECK(all.changes[3].stat.num_children == 1);  // that moment's; now it has none
  CHECK(all.changes[3].stat.czxid == x->czxid);
  CHECK(all.changes[4].stat.aversion == 1);
  // Together, and the last one says so.
  CHECK(all.changes[2].zxid == all.changes[3].zxid);
  CHECK((all.changes[0].last && !all.changes[2].last && all.changes[3].last));
  CHECK(all.changes[6].stat.ephemeral_owner == bob);
  CHECK(f.ask(all.through).changes.empty());
  CHECK(words(f.ask(all.changes[4].zxid)) ==
        strings{"deleted /a/x", "created /a/e", "deleted /a/e"});
}

TEST_CASE("changes: what nobody may read now or then is left out", "[tree]") {
  followed f;
  const auto friends = who({{"digest", "u:h"}});
  const auto start = f.tree_.committed().applied();
  auto op = create("/p", "private");
  op.acl = {{permission_all, {"digest", "u:h"}}};
  f.make(op);
  f.make(set("/p", "still"), alice, friends);
  f.make(set_acl_op{"/p", open_acl}, alice, friends);
  f.make(set("/p", "public"));
  f.make(set_acl_op{"/p", op.acl});
  f.make(delete_op{"/p"});
  // The same name is open later; that opens nothing of what was.
  f.make(create("/p", "new"));
  CHECK(words(f.ask(start)) == strings{"created /p new"});
  CHECK(f.ask(start, "/", friends).changes.size() == 7);
}

namespace {

const acl for_friends{{permission_all, {"digest", "u:h"}}};

identities a_friend() { return who({{"digest", "u:h"}}); }

}  // namespace

TEST_CASE("changes: a replay obeys the current ACLs, and the last one of a deleted znode",
          "[tree][acl]") {
  followed f;
  const auto start = f.tree_.committed().applied();
  f.make(create("/q"));
  f.make(create("/q/m", "secret"));
  CHECK(words(f.ask(start, "/q/m")) == strings{"created /q/m secret"});
  SECTION("the znode is closed, and opened again") {
    f.make(set_acl_op{"/q/m", for_friends});
    CHECK(words(f.ask(start)) == strings{"created /q"});
    f.make(set_acl_op{"/q/m", open_acl}, alice, a_friend());
    CHECK(words(f.ask(start, "/q/m")) == strings{"created /q/m secret", "acl /q/m"});
  }
  SECTION("the znode is closed and deleted") {
    f.make(set_acl_op{"/q/m", for_friends});
    for (int i = 0; i < 500; ++i)  // The deletion is in a later block of the window.
      f.make(set("/q", std::string(200, 'x')));
    f.make(delete_op{"/q/m"});
    CHECK(f.ask(start, "/q/m").changes.empty());
    CHECK(f.ask(start, "/q/m", a_friend()).changes.size() == 3);
  }
  SECTION("the znode is deleted, and its parent is closed") {
    f.make(delete_op{"/q/m"});
    f.make(set_acl_op{"/q", for_friends});
    CHECK(words(f.ask(start, "/q/m")) == strings{"deleted /q/m"});
  }
}

TEST_CASE("changes: a subtree that the reader cannot list is skipped and reported", "[tree][acl]") {
  followed f;
  f.make(create("/top"));
  const auto start = f.tree_.committed().applied();
  f.make(create("/top/pay"));
  f.make(set_acl_op{"/top/pay", for_friends});
  f.read(add_watch_op{"/top", watch_mode::persistent_recursive}, {}, 1);
  f.read(add_watch_op{"/top", watch_mode::persistent_recursive}, a_friend(), 2);
  f.read(add_watch_op{"/top/pay/ann", watch_mode::persistent_recursive}, {}, 3);
  f.read(add_watch_op{"/top", watch_mode::persistent_recursive}, troupe::tree::server_itself(), 4);
  f.write(create("/top/pay/ann", "1"), alice, a_friend());
  CHECK(f.events() == strings{"created /top/pay/ann 2,3,4"});
  f.make(create("/top/z"));
  CHECK(words(f.ask(start, "/top")) == strings{"created /top/z", "skipped /top/pay"});
  CHECK(f.ask(start, "/top", a_friend()).changes.size() == 4);

  role::tree::read_changes request;
  request.prefix = "/top";
  CHECK(words(troupe::tree::read_contents(f.tree_.committed(), request)) ==
        strings{"present /top", "present /top/z", "skipped /top/pay"});

  f.make(delete_op{"/top/pay/ann"}, alice, a_friend());
  CHECK(words(f.ask(start, "/top/pay/ann")) ==
        strings{"created /top/pay/ann 1", "deleted /top/pay/ann"});
  f.make(delete_op{"/top/pay"});
  CHECK(words(f.ask(start, "/top")) == strings{"created /top/z", "skipped /top/pay"});
}

TEST_CASE("changes: answers are cut behind a transaction, and go on from there", "[tree]") {
  followed f;
  const auto start = f.tree_.committed().applied();
  for (int i = 0; i < 100; ++i)
    f.make(multi_op{{create("/n" + std::to_string(i)), create("/m" + std::to_string(i))}});
  strings all;
  auto at = start;
  int answers = 0;
  for (bool more = true; more; ++answers) {
    const auto next = f.ask(at, "/", {}, 20);
    CHECK(next.changes.size() % 2 == 0);
    for (const auto& word : words(next))
      all.push_back(word);
    at = next.through;
    more = next.more;
  }
  CHECK(answers > 10);
  CHECK(all == words(f.ask(start)));
}

TEST_CASE("changes: beyond the window it is an overrun, and never a hole", "[tree]") {
  followed f{4096};
  const auto start = f.tree_.committed().applied();
  std::vector<zxid> made;
  for (int i = 0; i < 200; ++i) {
    f.make(create("/n" + std::to_string(i)));
    made.push_back(f.tree_.committed().applied());
  }
  CHECK(f.window.bytes() <= 4096);
  const auto lost = f.ask(start);
  CHECK(lost.overrun);
  CHECK(lost.changes.empty());
  CHECK(lost.oldest == f.window.floor());
  std::size_t answered = 0;
  for (std::size_t i = 0; i < made.size(); ++i) {
    const auto since = f.ask(made[i]);
    CHECK(since.overrun == (made[i] < f.window.floor()));
    if (since.overrun) continue;
    ++answered;
    CHECK(since.changes.size() == made.size() - 1 - i);
  }
  CHECK(answered > 5);
  CHECK_FALSE(f.ask(f.window.floor()).overrun);
}

TEST_CASE("changes: without a window only the newest is known", "[tree]") {
  followed f{0};
  const auto start = f.tree_.committed().applied();
  f.make(create("/a"));
  CHECK(f.ask(start).overrun);
  CHECK_FALSE(f.ask(f.tree_.committed().applied()).overrun);
}

TEST_CASE("changes: a question looks at a bounded number of transactions", "[tree]") {
  followed f{64 << 20};
  f.make(create("/a"));
  const auto start = f.tree_.committed().applied();
  for (std::size_t i = 0; i <= troupe::tree::most_changes_looked_at; ++i)
    f.make(set("/a", "x"));
  f.make(create("/b"));
  auto answer = f.ask(start, "/b");
  CHECK(answer.more);
  CHECK(answer.changes.empty());
  answer = f.ask(answer.through, "/b");
  CHECK(words(answer) == strings{"created /b"});
  CHECK_FALSE(answer.more);
}

TEST_CASE("changes: contents are those of one moment, parents first, and only what may be read",
          "[tree]") {
  followed f;
  f.make(create("/a", "1"));
  f.make(create("/a/b", "2"));
  auto op = create("/a/p", "private");
  op.acl = {{permission_all, {"digest", "u:h"}}};
  f.make(op);
  f.make(create("/ab"));
  role::tree::read_changes asked;
  asked.token = 7;
  asked.prefix = "/a";
  auto all = troupe::tree::read_contents(f.tree_.committed(), asked);
  REQUIRE(all.changes.size() == 2);
  CHECK((all.changes[0].path == "/a" && all.changes[1].path == "/a/b"));
  CHECK(all.changes[1].data.view() == "2");
  CHECK(all.changes[1].stat == f.tree_.committed().stat_of(*f.tree_.committed().find("/a/b")));
  CHECK((all.changes[1].last && !all.changes[0].last));
  CHECK((all.token == 7 && all.through == f.tree_.committed().applied()));
  // What is not told counts, too: the question is bounded by what is looked at.
  asked.most_bytes = 3 * troupe::tree::bytes_of_a_node;
  all = troupe::tree::read_contents(f.tree_.committed(), asked);
  CHECK((all.too_large && all.changes.empty()));
  asked.prefix = "/none";
  CHECK(troupe::tree::read_contents(f.tree_.committed(), asked).changes.empty());
  // So does a long name, in the path of each node below it.
  asked.prefix = "/" + std::string(10'000, 'x');
  for (const char* below : {"", "/1", "/2", "/3"})
    f.write(create(asked.prefix + below));
  asked.most_bytes = 20'000;
  CHECK(troupe::tree::read_contents(f.tree_.committed(), asked).too_large);
}

TEST_CASE("changes: whoever applies them to what they were has what they are", "[tree]") {
  const auto seed = GENERATE(range(std::uint64_t{1}, std::uint64_t{30}));
  INFO("seed " << seed);
  generator random{seed};
  followed f;
  for (std::uint64_t s = 0; s < 4; ++s)
    f.make(create_session_op{milliseconds{1000}}, session_id{0x100 + s});
  std::map<std::string, std::string> copy;
  std::map<std::string, troupe::stat> stats;
  auto at = f.tree_.committed().applied();
  for (int step = 0; step < 400; ++step) {
    f.make(random.write(), random.session());
    if (!random.chance(1, 20)) continue;
    for (bool more = true; more;) {
      auto next = f.ask(at, "/a", {}, random.below(200));
      REQUIRE_FALSE(next.overrun);
      for (const auto& one : next.changes) {
        stats[one.path] = one.stat;
        if (one.what == tree_change::kind::deleted)
          copy.erase(one.path);
        else if (one.what != tree_change::kind::acl_changed)
          copy[one.path] = one.data.view();
      }
      at = next.through;
      more = next.more;
    }
    std::map<std::string, std::string> real;
    const auto& nodes = f.tree_.committed().nodes();
    if (const auto* top = f.tree_.committed().find("/a"))
      for (const auto* n = top; n; n = nodes.next_in_preorder(*n, top)) {
        const auto path = nodes.path_of(*n);
        real[path] = nodes.data(*n);
        auto now = f.tree_.committed().stat_of(*n);
        const auto& told = stats[path];
        // What its children change is not told.
        now.cversion = told.cversion;
        now.num_children = told.num_children;
        now.pzxid = told.pzxid;
        CHECK(now == told);
      }
    CHECK(copy == real);
  }
}

namespace {

using troupe::tree::change_window;
using troupe::tree::kept_change;

/// A kept transaction that has its texts itself.
struct remembered {
  struct change {
    kept_change as_kept;
    std::string path, data;
  };
  wall_time time;
  std::vector<change> changes;
};

remembered some_changes(generator& random, const troupe::tree::acl_pointer& list) {
  remembered made;
  made.time.ms = static_cast<std::int64_t>(random.below(std::uint64_t{1} << 41));
  for (auto n = random.below(4); n > 0; --n) {
    auto& one = made.changes.emplace_back();
    one.path = "/" + std::string(random.below(200), 'p');
    one.data = std::string(random.chance(1, 50) ? random.below(6000) : random.below(200), 'd');
    auto& kept = one.as_kept;
    kept.what = static_cast<kept_change::kind>(random.below(4));
    if (random.chance(1, 3)) kept.readers = list;
    if (kept.what == kept_change::kind::deleted) continue;
    // Whatever the numbers are, also such as come of no transaction.
    kept.stat.czxid = {random.below(1000)};
    kept.stat.pzxid = {~random.below(1000)};
    kept.stat.ctime_ms = -1;
    kept.stat.mtime_ms = 1'700'000'000'000;
    kept.stat.version = -4;
    kept.stat.cversion = 1 << 30;
    kept.stat.data_length = 200;
    kept.stat.ephemeral_owner = {random.below(std::uint64_t{1} << 62)};
  }
  return made;
}

/// Compares one transaction; a change whose data is empty was given none.
void check_same(const troupe::tree::kept_txn& kept, const remembered& made) {
  REQUIRE(kept.time == made.time);
  REQUIRE(kept.changes.size() == made.changes.size());
  for (std::size_t i = 0; i < made.changes.size(); ++i) {
    const auto& one = kept.changes[i];
    const auto& wanted = made.changes[i];
    REQUIRE(one.what == wanted.as_kept.what);
    REQUIRE(one.path == wanted.path);
    REQUIRE(one.data.has_value() == !wanted.data.empty());
    REQUIRE(one.data.value_or("") == wanted.data);
    REQUIRE((one.readers == wanted.as_kept.readers));
    REQUIRE(one.stat == wanted.as_kept.stat);
  }
}

}  // namespace

TEST_CASE("changes: the window keeps the newest transactions whole, whatever their sizes",
          "[tree]") {
  const auto seed = GENERATE(range(std::uint64_t{1}, std::uint64_t{40}));
  INFO("seed " << seed);
  generator random{seed};
  const std::size_t most = 2048 + random.below(8192);
  change_window window{most};
  const auto list = std::make_shared<const acl>(open_acl);
  std::vector<remembered> all;  // the first one is of zxid 1
  window.begin_after(zxid{0});
  std::size_t most_kept = 0;
  for (std::uint64_t i = 1; i <= 500; ++i) {
    const auto& made = all.emplace_back(some_changes(random, list));
    window.begin_txn(zxid{i}, made.time);
    for (const auto& one : made.changes) {
      auto kept = one.as_kept;
      kept.path = one.path;
      if (!one.data.empty()) kept.data = one.data;
      window.add(kept);
    }
    window.end_txn();
    REQUIRE(window.bytes() <= most);
    const auto known = window.floor().value + random.below(i + 1 - window.floor().value);
    change_window::walk rest{window, zxid{known}};
    troupe::tree::kept_txn one;
    auto at = known;
    while (rest.next(one)) {
      REQUIRE(one.zxid.value == ++at);
      check_same(one, all[at - 1]);
    }
    REQUIRE(at == i);
    most_kept = std::max<std::size_t>(most_kept, i - window.floor().value);
  }
  CHECK(most_kept > 5);
  window.begin_after(zxid{500});
  all.clear();
  CHECK(list.use_count() == 1);
}

TEST_CASE("changes: a usual write takes little more than its path and data", "[tree]") {
  constexpr std::size_t most = 1 << 20, data = 128;
  followed f{most};
  f.make(create("/key"));
  for (int i = 0; i < 10'000; ++i)
    f.make(set("/key", std::string(data, 'x')));
  const auto kept = f.tree_.committed().applied().value - f.window.floor().value;
  CHECK(kept > most / (data + 64));
}

TEST_CASE("changes: access control lists that nobody else has count, each once", "[tree]") {
  followed f{64 * 1024};
  const auto list = [](int number) {
    return acl{
        {permission_admin | permission_write, {"world", "anyone"}},
        {permission_read, {"digest", std::to_string(number) + ":" + std::string(10'000, 'x')}}};
  };
  f.make(create("/a"));
  f.make(set_acl_op{"/a", list(0)});
  const auto first = f.tree_.committed().applied();
  const auto& state = f.tree_.committed();
  const std::weak_ptr<const acl> kept = state.acl_of(*state.find("/a")).list;
  for (int i = 0; i < 20; ++i)
    f.make(set("/a", "x"));
  CHECK(f.window.floor() < first);
  for (int i = 1; i < 20; ++i)
    f.make(set_acl_op{"/a", list(i)});
  CHECK(kept.expired());
  CHECK(f.ask(first).overrun);
}
