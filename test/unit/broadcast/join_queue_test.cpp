#include <catch2/catch.hpp>

#include "actors/broadcast/core/join_queue.hpp"

namespace troupe::broadcast {

TEST_CASE("join queue: a join waits only for the batches before it", "[zab_parts]") {
  join_queue joins;
  const auto released = [&] {
    std::string servers;
    joins.release([&](server_id from, zab::message&&) { servers += std::to_string(from.value); });
    return servers;
  };
  joins.hold({2}, {});
  CHECK(released() == "2");

  CHECK(joins.next_batch() == 1);
  joins.batch_sent();
  joins.hold({3}, {});
  joins.hold({4}, {});
  joins.hold({2}, {});
  joins.batch_sent();
  joins.hold({5}, {});
  joins.drop({4});
  CHECK(released().empty());
  CHECK(joins.batch_answered() == 1);
  CHECK(released() == "32");
  CHECK(joins.batch_answered() == 2);
  CHECK(released() == "5");
}

}  // namespace troupe::broadcast
