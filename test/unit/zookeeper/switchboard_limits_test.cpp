// What all connections together may have.
#include <catch2/catch.hpp>

#include "test/unit/zookeeper/switchboard_fixture.hpp"

namespace troupe::zk::test::board {
namespace {

TEST_CASE("limits of connections are named") {
  auto with = settings();
  with.max_connections = 3;
  with.max_connections_per_address = 2;
  fixture it{std::move(with)};
  auto& first = it.client();
  it.client();
  CHECK(it.board.refuses("10.0.0.7")->limit == "max_connections_per_address is 2");
  CHECK_FALSE(it.board.refuses("10.0.0.8").has_value());
  it.board.accept("10.0.0.8:1", "10.0.0.8");
  CHECK(it.board.refuses("10.0.0.9")->limit == "max_connections is 3");
  it.board.remove(first);
  CHECK_FALSE(it.board.refuses("10.0.0.7").has_value());
}

TEST_CASE("events count for what all connections hold, also within one batch") {
  auto with = settings();
  with.limits.held_bytes = 4 << 20;
  fixture it{std::move(with)};
  it.serve();
  const auto number = it.established(1).number();
  tree::output many;
  for (int i = 0; i < 100; ++i)
    many.items.emplace_back(tree::watch_event{
        event_kind::node_deleted, "/" + std::string(100'000, 'x'), zxid{0x100000003}, {number}});
  it.board.on(many);
  CHECK(it.board.totals().closed_for_memory == 1);
}

TEST_CASE("when all connections hold too much, the one that holds most is closed") {
  auto with = settings();
  with.limits.held_bytes = 1000;
  fixture it{std::move(with)};
  it.serve();
  auto& small = it.established(1);
  auto& large = it.established(2);
  auto& last = it.established(3);
  const auto half_a_packet = [&](connection& of, std::size_t bytes) {
    it.board.receive(of, std::string("\0\0\x10\0", 4) + std::string(bytes - 4, 'x'));
    it.board.count_held(of);
  };
  half_a_packet(small, 200);
  half_a_packet(large, 600);
  CHECK(it.board.totals().held_bytes == 800);
  half_a_packet(last, 300);
  CHECK(large.state() == phase::closed);
  CHECK(large.warns());
  CHECK(large.why() == "all connections together exceed max_held_bytes (1000), and this one holds "
                       "the most: 600 bytes; make the client send less at once or read faster, or "
                       "raise that option");
  CHECK(it.board.totals().held_bytes == 500);
  CHECK(it.board.totals().closed_for_memory == 1);
  CHECK(it.board.has_marked());
  it.board.remove(large);
  it.board.remove(last);
  CHECK(it.board.totals().held_bytes == 200);
  CHECK(small.state() == phase::serving);
}

TEST_CASE("a crowd that holds too much is thinned out once, not one by one") {
  auto with = settings();
  with.limits.held_bytes = 16'000;
  fixture it{std::move(with)};
  it.serve();
  std::vector<connection*> crowd;
  for (std::uint64_t i = 0; i < 40; ++i) {
    crowd.push_back(&it.established(i + 1));
    it.board.receive(*crowd.back(), std::string("\0\0\x10\0", 4) + std::string(396 + i % 2, 'x'));
    it.board.count_held(*crowd.back());
  }
  // A sixteenth is free again, and no more than that was taken: from those who held most.
  CHECK(it.board.totals().held_bytes <= 15'000);
  CHECK(it.board.totals().held_bytes > 14'500);
  CHECK(it.board.totals().closed_for_memory == 3);
  CHECK(crowd[1]->state() == phase::closed);
  CHECK(crowd[0]->state() == phase::serving);
}

}  // namespace
}  // namespace troupe::zk::test::board
