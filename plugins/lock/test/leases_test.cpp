#include <catch2/catch.hpp>

#include "core/leases.hpp"

using namespace locks;

namespace {

lease of(std::uint64_t request, const std::vector<std::pair<std::string, troupe::zxid>>& tokens) {
  lease what{{7}, request, false, {}};
  for (const auto& [path, token] : tokens)
    what.tokens.push_back({path, token, {path + "/node"}});
  return what;
}

TEST_CASE("a lock held twice is given back when both leases are dropped", "[leases]") {
  lease_book book;
  book.add(1, of(10, {{"/a", {5}}}));
  book.add(2, of(11, {{"/a", {5}}, {"/b", {6}}}));
  CHECK(book.count("/a", {5}) == 2);
  CHECK(book.drop(1).empty());
  CHECK(book.count("/a", {5}) == 1);
  const auto free = book.drop(2);
  CHECK(book.count("/a", {5}) == 0);
  REQUIRE(free.size() == 2);
  CHECK(free[0].ask.path == "/a");
  CHECK(free[0].ask.token == troupe::zxid{5});
  CHECK(free[0].ask.session == troupe::session_id{7});
  CHECK(free[1].ask.path == "/b");
  CHECK(book.drop(2).empty());
  CHECK(book.size() == 0);
}

TEST_CASE("a call made again has the newest lease only", "[leases]") {
  lease_book book;
  book.add(1, of(10, {{"/a", {5}}}));
  book.add(2, of(10, {{"/a", {5}}}));
  CHECK(book.drop(1).empty());  // of the connection that was lost
  CHECK(book.of_call({7}, 10) == 2);
  book.add(3, of(11, {{"/a", {5}}}));
  CHECK(book.drop(3).empty());
  CHECK(book.covers("/a/node"));
  CHECK(book.drop(2).size() == 1);
  CHECK_FALSE(book.covers("/a/node"));
  CHECK(book.of_call({7}, 10) == 0);
}

TEST_CASE("a lease of what is held no more is forgotten", "[leases]") {
  lease_book book;
  book.add(1, of(10, {{"/a", {5}}, {"/b", {6}}}));
  book.add(2, of(11, {{"/a", {5}}}));
  book.add(3, {{7}, 12, true, {{"/s", {8}, {"/s/1", "/s/2"}}}});
  CHECK_FALSE(book.lost("/elsewhere"));
  const auto twice = book.lost("/a/node");
  REQUIRE(twice);
  CHECK((twice->session == troupe::session_id{7} && twice->path == "/a" &&
         twice->leases.size() == 2));
  CHECK(twice->token == troupe::zxid{5});
  CHECK(book.size() == 2);
  CHECK_FALSE(book.lost("/s/1"));
  CHECK(book.size() == 2);  // one permit is left
  book.lost("/s/2");
  CHECK(book.size() == 1);
  const auto free = book.drop(1);
  REQUIRE(free.size() == 1);
  CHECK(free[0].ask.path == "/b");
  book.lost("/b/node");
  CHECK(book.size() == 0);
}

}  // namespace
