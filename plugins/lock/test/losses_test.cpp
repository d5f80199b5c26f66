#include <catch2/catch.hpp>

#include "core/losses.hpp"

using namespace locks;

namespace {

constexpr troupe::session_id one{7}, two{8};

TEST_CASE("a session hears of each of its losses once", "[losses]") {
  losses all;
  const auto first = all.add(one, "/a", {5}, {100}, {1}).at;
  const auto second = all.add(one, "/b", {5}, {100}, {1}).at;  // by the same change
  all.add(two, "/c", {6}, {101}, {2});
  CHECK(first < second);
  CHECK(all.after(one, 0).size() == 2);
  REQUIRE(all.after(one, first).size() == 1);
  CHECK(all.after(one, first).front().path == "/b");
  CHECK(all.after(one, second).empty());
  // The next leader knows nothing of them, and its changes are newer.
  all.clear();
  all.add(one, "/a", {200}, {300}, {3});
  CHECK(all.after(one, second).size() == 1);
}

TEST_CASE("calls wait for the losses of their session", "[losses]") {
  losses all;
  all.listen(1, one);
  all.listen(2, two);
  all.listen(3, one);
  all.listen(4, one);
  all.drop(3);
  CHECK(all.take_listeners(one) == std::vector<call_number>{1, 4});
  CHECK(all.take_listeners(one).empty());
  CHECK(all.take_listeners(two) == std::vector<call_number>{2});
}

TEST_CASE("many losses are told in parts, and push no others out", "[losses]") {
  losses all;
  all.add(one, "/a", {5}, {10}, {1});
  for (std::uint64_t i = 0; i <= losses::most_told; ++i)
    all.add(two, "/b", {6}, {11}, {2});
  CHECK(all.after(one, 0).size() == 1);
  const auto first = all.after(two, 0);
  REQUIRE(first.size() == losses::most_told);
  CHECK(all.after(two, first.back().at).size() == 1);
}

TEST_CASE("a loss is forgotten with its last lease, or with its session", "[losses]") {
  losses all;
  all.add(one, "/a", {5}, {10}, {1, 2});
  all.add(one, "/b", {5}, {10}, {1});
  all.add(two, "/c", {6}, {11}, {3});
  CHECK(all.losers() == std::vector{one, two});
  all.forget_lease(1);
  REQUIRE(all.after(one, 0).size() == 1);
  CHECK(all.after(one, 0).front().path == "/a");
  all.forget_lease(2);
  CHECK(all.losers() == std::vector{two});
  all.forget_session(two);
  all.forget_lease(3);
  CHECK(all.losers().empty());
}

}  // namespace
