// What people are shown: who has what, and who waits.
#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <vector>

#include "codec/page.hpp"
#include "support/world.hpp"

using namespace locks;
using namespace locks::test;

namespace {

constexpr const char* plain_claim = "/_c_6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b11-lock-";

struct seen_world : world {
  survey see(const std::string& path = "/locks", std::size_t accesses = 16'000) {
    return tree.run([&](auto& t) { return look_around(t, rules, path, accesses); });
  }
  std::string page(const std::string& path) {
    return std::string{write_page(see(path), path).view()};
  }
  /// A client of another make stands in line.
  void stand(const std::string& lock, troupe::session_id session) {
    for (const std::string& folder : {std::string{"/locks"}, lock})
      if (!tree.node(folder)) tree.put(folder);
    tree.put_sequential(lock + plain_claim, session);
  }
};

TEST_CASE("a survey has holders and waiters, in their order", "[survey]") {
  seen_world w;
  const auto one = w.tree.open(), two = w.tree.open();
  const auto has = w.mutex(one, "/locks/team/a");
  w.mutex(two, "/locks/team/a");
  const auto seen = w.see();
  REQUIRE((seen.complete && seen.locks.size() == 1));
  const auto& claims = seen.locks.at("/locks/team/a").claims;
  REQUIRE(claims.size() == 2);
  CHECK((claims[0].holds && claims[0].session == one && claims[0].token == has.token));
  CHECK((!claims[1].holds && claims[1].session == two));
  CHECK(claims[0].owner != claims[1].owner);
  CHECK(find_rings(seen, "/locks").empty());
}

TEST_CASE("a survey has semaphores, whose line is no lock", "[survey]") {
  for (const auto how : {dialect::curator, dialect::kazoo}) {
    seen_world w;
    w.rules.how = how;
    for (int i = 0; i < 3; ++i) {
      const party who{w.tree.open(), ""};
      w.tree.run([&](auto& t) {
        return acquire_permits(t, w.rules, {"/locks/s", 1, 2, who, ++w.requests, "", true});
      });
    }
    const auto seen = w.see();
    REQUIRE(seen.locks.size() == 1);
    const auto& semaphore = seen.locks.at("/locks/s");
    CHECK((semaphore.is_semaphore && semaphore.permits == 2));
    REQUIRE(semaphore.claims.size() == 3);
    CHECK((semaphore.claims[0].holds && semaphore.claims[1].holds && !semaphore.claims[2].holds));
  }
}

TEST_CASE("a survey finds those who wait for each other for ever", "[survey]") {
  seen_world w;
  const auto one = w.tree.open(), two = w.tree.open(), behind = w.tree.open();
  w.stand("/locks/a", one);
  w.stand("/locks/b", two);
  w.stand("/locks/a", two);
  CHECK(find_rings(w.see(), "/locks").empty());
  w.stand("/locks/b", one);
  w.stand("/locks/b", behind);
  const auto rings = find_rings(w.see(), "/locks");
  REQUIRE(rings.size() == 1);
  CHECK(rings[0].size() == 2);
  w.stand("/locks/c", behind);
  CHECK(w.page("/locks/a").find("\"deadlocks\":[[{\"lock\":\"") != std::string::npos);
  CHECK(w.page("/locks/c").find("\"deadlocks\":[]") != std::string::npos);
}

TEST_CASE("a survey tells once, at each lock, why nobody there gets it", "[survey]") {
  seen_world w;
  const auto one = w.tree.open(), two = w.tree.open();
  for (int i = 0; i < 3; ++i) {
    const auto first = "/locks/a" + std::to_string(i), second = "/locks/b" + std::to_string(i);
    w.stand(first, one);
    w.stand(second, two);
    w.stand(first, two);
    w.stand(second, one);
  }
  for (const std::string path : {"/locks", "/locks/a0", "/locks/a2", "/locks/b2"}) {
    CAPTURE(path);
    CHECK(find_rings(w.see(path), path).size() == 1);
  }
}

TEST_CASE("a page has what is at and below its path", "[survey]") {
  seen_world w;
  const auto one = w.tree.open();
  w.stand("/locks/a", one);
  w.stand("/locks/ab", one);
  w.tree.set_time({w.tree.now().ms + 1'000'000});
  CHECK(w.page("/locks/a") ==
        "{\"locks\":[{\"path\":\"/locks/a\",\"holders\":[{\"node\":\"" +
            std::string{plain_claim}.substr(1) +
            "0000000000\",\"kind\":\"exclusive\",\"token\":4,\"session\":\"0x1\",\"owner\":\"0x1\","
            "\"client\":\"plain\",\"age_ms\":1000000}],\"queue\":[]}],\"deadlocks\":[],"
            "\"truncated\":false}");
  CHECK(w.page("/locks/none").starts_with("{\"locks\":[],"));
}

TEST_CASE("a page escapes texts, and replaces invalid UTF-8", "[survey]") {
  survey seen;
  seen.complete = false;
  seen.locks[R"(/locks/"é\)"] = {
      .is_semaphore = true, .permits = 2, .claims = {}, .problem = "\n\xff"};
  const std::string expected = R"({"locks":[{"path":"/locks/\"é\\","permits":2,"problem":"\n)"
                               "\xef\xbf\xbd"
                               R"(","holders":[],"queue":[]}],"deadlocks":[],"truncated":true})";
  CHECK(std::string{write_page(seen, "/locks").view()} == expected);
}

TEST_CASE("a survey begins with what is asked for, and says when it cannot see all", "[survey]") {
  seen_world w;
  const auto one = w.tree.open();
  for (int i = 10; i < 30; ++i)
    w.stand("/locks/" + std::to_string(i), one);
  const auto seen = w.see("/locks/29", 30);
  CHECK_FALSE(seen.complete);
  REQUIRE(seen.locks.size() == 1);
  CHECK(seen.locks.contains("/locks/29"));
}

TEST_CASE("the pages of a list have each lock once", "[survey]") {
  seen_world w;
  const auto session = w.tree.open();
  std::vector<std::string> expected;
  for (const std::string parent : {"/locks/a", "/locks/a-b"}) {
    for (const std::string& path : {std::string{"/locks"}, parent})
      if (!w.tree.node(path)) w.tree.put(path);
    for (int number = 100; number < 400; ++number)
      w.stand(expected.emplace_back(parent + "/" + std::to_string(number)), session);
  }
  std::vector<std::string> listed;
  std::size_t pages = 0;
  std::string after;
  do {
    const auto page = w.tree.run(
        [&](auto& tree) { return list_page(tree, w.rules, "/locks", after, nullptr, 2000); });
    CHECK(page.listed.complete == page.next.empty());
    for (const auto& [path, lock] : page.listed.locks)
      listed.push_back(path);
    after = page.next;
    REQUIRE(++pages < 100);
  } while (!after.empty());
  CHECK(pages > 2);
  std::ranges::sort(listed);
  std::ranges::sort(expected);
  CHECK(listed == expected);
}

TEST_CASE("a list names a lock that fits no page, and omits its claims", "[survey]") {
  seen_world w;
  const auto session = w.tree.open();
  for (int claim = 0; claim < 500; ++claim)
    w.stand("/locks/crowded", session);
  w.stand("/locks/quiet", session);
  const auto page =
      w.tree.run([&](auto& tree) { return list_page(tree, w.rules, "/locks", "", nullptr, 2000); });
  CHECK_FALSE(page.listed.complete);
  CHECK(page.next.empty());
  REQUIRE(page.listed.locks.size() == 2);
  CHECK(page.listed.locks.at("/locks/quiet").claims.size() == 1);
  const auto& crowded = page.listed.locks.at("/locks/crowded");
  CHECK(crowded.claims.empty());
  CHECK(crowded.problem.starts_with("/locks/crowded has 500 children, too many to list"));
}

}  // namespace
