/// Where locks may be, and how much a caller may say.

#include <catch2/catch.hpp>

#include "core/guard.hpp"
#include "core/observers.hpp"
#include "support/world.hpp"

using namespace locks;
using namespace locks::test;

namespace {

struct path_world : world {
  using world::world;
  /// Nothing if it is granted.
  std::optional<refusal_kind> lock(const acquire_ask& wish) {
    const auto answer = acquire(wish);
    return answer ? std::nullopt : std::optional{kind_of(answer)};
  }
  std::optional<refusal_kind> lock(const std::string& path) {
    return lock(ask(session, path, claim_kind::mutex));
  }
  std::optional<refusal_kind> permit(const std::string& path, const std::string& owner = "") {
    const permits_ask wish{path, 1, 3, {session, owner}, ++requests, "", true};
    if (const auto wrong = check(rules, wish)) return wrong->kind;
    const auto answer = tree.run([&](auto& t) { return acquire_permits(t, rules, wish); });
    return answer ? std::nullopt : std::optional{kind_of(answer)};
  }
  std::optional<refusal_kind> size(const std::string& path) {
    const auto wrong = tree.run([&](auto& t) { return resize(t, rules, path, 3); });
    return wrong ? std::optional{wrong->kind} : std::nullopt;
  }
  bool may_create(const std::string& path) {
    using write = troupe::mount_guard::write;
    return !dialect_guard{rules}.objection(
        tree, {write::kind::create, path, false, troupe::node_kind::persistent, session});
  }
  troupe::session_id session = tree.open();
};

std::string with_components(int count) {
  std::string path = "/locks";
  for (int i = 1; i < count; ++i)
    path += "/a";
  return path;
}
std::string with_bytes(std::size_t count) { return "/locks/" + std::string(count - 7, 'b'); }

TEST_CASE("paths have a greatest depth and length", "[paths]") {
  path_world w;
  for (const auto& path : {with_components(101), with_bytes(4097)}) {
    CHECK(w.lock(path) == refusal_kind::bad_path);
    CHECK(w.permit(path) == refusal_kind::bad_path);
    CHECK(w.size(path) == refusal_kind::bad_path);
    observers desk{w.rules};
    desk.observe(1, {path, {}, -1, true});
    CHECK(desk.elections() == 0);
  }
  CHECK_FALSE(w.lock(with_components(100)));
  CHECK_FALSE(w.lock(with_bytes(4096)));
}

TEST_CASE("what is held is given back at a path of any length", "[paths]") {
  path_world w;
  const auto wish = w.ask(w.session, with_components(200), claim_kind::mutex);
  const auto held = w.tree.run([&](auto& t) { return acquire(t, w.rules, wish); }).value().front();
  CHECK(w.release(w.session, held).value().now);
}

TEST_CASE("what the server keeps of a call has limits", "[paths]") {
  path_world w;
  auto wish = w.ask(w.session, "/locks/a", claim_kind::leader);
  wish.who.owner.assign(1025, 'o');
  CHECK(w.lock(wish) == refusal_kind::over_limit);
  CHECK(w.permit("/locks/s", wish.who.owner) == refusal_kind::over_limit);
  wish.who.owner.pop_back();
  wish.data.assign(65'537, 'd');
  CHECK(w.lock(wish) == refusal_kind::over_limit);
  wish.data.pop_back();
  wish.locks[0].as.eligible_if = with_bytes(4097);
  CHECK(w.lock(wish) == refusal_kind::bad_path);
  wish.locks[0].as.eligible_if.pop_back();
  CHECK_FALSE(w.lock(wish));
}

TEST_CASE("nothing is made below a lock that is in use", "[paths]") {
  path_world w{GENERATE(dialect::curator, dialect::kazoo, dialect::native)};
  const auto held = w.mutex(w.session);
  for (const char* path : {"/locks/a/42", "/locks/a/4/2"}) {
    CHECK(w.lock(path) == refusal_kind::bad_path);
    CHECK(w.permit(path) == refusal_kind::bad_path);
    CHECK(w.size(path) == refusal_kind::bad_path);
  }
  CHECK(w.permit("/locks/a"));
  CHECK(w.tree.children("/locks/a") == std::vector{held.name});
  REQUIRE(w.release(w.session, held));
  CHECK_FALSE(w.lock("/locks/a/42"));
}

TEST_CASE("nothing is made among permits, nor under the name of a claim", "[paths]") {
  path_world w{GENERATE(dialect::curator, dialect::kazoo)};
  REQUIRE_FALSE(w.permit("/locks/s"));
  CHECK(w.lock(layout_of(w.rules.how, "/locks/s").leases + "/x") == refusal_kind::bad_path);
  CHECK(w.size("/locks/b/" + w.mutex(w.session).name) == refusal_kind::bad_path);
  // To kazoo's dialect these look like permits.
  CHECK_FALSE(w.lock("/locks/users/" + std::string(32, '1')));
  CHECK_FALSE(w.lock("/locks/users/" + std::string(32, '2')));
}

TEST_CASE("no call takes a lock and one below it", "[paths]") {
  path_world w;
  auto wish = w.ask(w.session, "/locks/a", claim_kind::mutex);
  wish.locks.push_back({"/locks/a-b"});
  wish.locks.push_back({"/locks/a/b/c"});
  CHECK(w.lock(wish) == refusal_kind::bad_request);
  wish.locks.pop_back();
  CHECK_FALSE(w.lock(wish));
}

TEST_CASE("a foreign node keeps nobody from giving back or taking away", "[paths]") {
  path_world w;
  const auto held = w.mutex(w.session);
  const auto waits = w.mutex(w.tree.open());
  w.tree.put("/locks/a/somebody");
  const bool forced = GENERATE(false, true);
  const auto end = [&](auto& t) {
    if (!forced) return release(t, w.rules, {held.path, w.session, held.token});
    CHECK(revoke(t, w.rules, held.path, held.token, true));
    const auto heard = look_for_revoke(t, w.rules, {held.path, w.session, held.token});
    CHECK((heard && heard.value().asked));
    return take_away(t, w.rules, held.path, held.token);
  };
  const auto done = w.tree.run(end);
  REQUIRE(done);
  CHECK(done.value().now);
  CHECK(done.value().after.holders.empty());  // somebody may believe to be first
  CHECK_FALSE(w.release(w.session, held).value().now);
  w.tree.erase("/locks/a/somebody");
  CHECK(w.holders().at(0).name == waits.name);
}

TEST_CASE("a large folder is not listed for each new lock in it", "[paths]") {
  path_world w;
  w.mutex(w.session, "/locks/users/first");
  w.tree.run([](auto& t) {
    for (int i = 0; i < 1000; ++i)
      t.create({"/locks/users/" + std::to_string(i), {}, {}}, {});
    return 0;
  });
  const auto before = w.tree.stats.names_listed;
  CHECK(w.may_create("/locks/users/plain"));
  CHECK_FALSE(w.lock("/locks/users/native"));
  CHECK(w.tree.stats.names_listed == before);
}

TEST_CASE("a number of permits overwrites nothing but another one", "[paths]") {
  path_world w;
  auto stands = w.ask(w.session, "/locks/a", claim_kind::leader);
  stands.locks[0].as.priority = 1;
  w.take(stands);
  CHECK(w.size("/locks/a") == refusal_kind::wrong_kind);
  CHECK(is_ranked(w.tree, "/locks/a"));
  w.tree.run([](auto& t) {
    return t.create({"/locks/b", troupe::blob{std::string_view{"precious"}}, {}}, {});
  });
  CHECK(w.size("/locks/b") == refusal_kind::wrong_kind);
  CHECK(w.permit("/locks/b") == refusal_kind::wrong_kind);
  CHECK(w.tree.node("/locks/b")->data.view() == "precious");
}

}  // namespace
