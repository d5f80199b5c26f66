#include <catch2/catch.hpp>

#include "actors/broadcast/local_writes.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

write_request local_write(std::uint64_t sequence, write_op op = sync_op{"/"}) {
  write_request request;
  request.origin = {one, 1, 1, sequence};
  request.op = std::move(op);
  return request;
}

local_writes::submission submit_to(local_writes& writes, std::vector<write_request> requests,
                                   bool leads = false) {
  return writes.submit(requests, leads);
}

script_op nested_script(std::size_t choices) {
  script_op nested;
  for (std::size_t i = 0; i < choices; ++i) {
    choose_op choice;
    choice.otherwise = std::exchange(nested.steps, {});
    nested.steps.push_back({std::move(choice)});
  }
  return nested;
}

error_code error_in(const proposal& outcome) {
  return std::get<verdict>(outcome).results.at(0).error;
}

}  // namespace

TEST_CASE("local writes: what no leader can be sent is rejected at once", "[zab_parts]") {
  local_writes writes{one, 1 << 20};
  writes.start_at(zxid::of(1, 5));
  auto sorted = submit_to(writes, {local_write(1, decide_op{}), write_request{},
                                   local_write(2, nested_script(script_op::deepest + 1)),
                                   local_write(3, nested_script(script_op::deepest))});
  REQUIRE(sorted.rejected.size() == 2);
  CHECK(error_in(sorted.rejected[0]) == error_code::not_leader);
  CHECK(error_in(sorted.rejected[1]) == error_code::bad_arguments);
  CHECK(std::get<verdict>(sorted.rejected[0]).after == zxid::of(1, 5));
  CHECK(writes.size() == 1);

  const auto unsent = writes.take_unsent(std::move(sorted.untracked));
  REQUIRE(unsent.size() == 2);
  CHECK(unsent[0].origin.sequence == 3);
  CHECK(unsent[1].origin == origin{});
}

TEST_CASE("local writes: the next leader gets the writes, but no decisions", "[zab_parts]") {
  local_writes writes{one, 1 << 20};
  CHECK(submit_to(writes, {local_write(1, decide_op{}), local_write(2)}, true).rejected.empty());
  CHECK(writes.take_unsent({}).size() == 2);
  CHECK(writes.reject_decisions().empty());
  writes.leader_lost();
  const auto rejected = writes.reject_decisions();
  REQUIRE(rejected.size() == 1);
  CHECK(error_in(rejected[0]) == error_code::not_leader);
  CHECK(writes.take_unsent({}).at(0).origin.sequence == 2);
}

TEST_CASE("local writes: a lost verdict becomes an unknown outcome, in its place", "[zab_parts]") {
  local_writes writes{one, 1 << 20};
  submit_to(writes, {local_write(1), local_write(2), local_write(3)});
  std::vector<proposal> committed{
      txn(1, 1), verdict{local_write(2).origin, {}, zxid::of(1, 1), {{error_code::ok, {}, {}}}}};
  writes.resolve(committed);
  REQUIRE(committed.size() == 3);
  CHECK(error_in(committed[1]) == error_code::operation_timeout);
  CHECK(std::get<verdict>(committed[1]).origin.sequence == 1);
  CHECK(std::get<verdict>(committed[1]).after == zxid::of(1, 1));
  CHECK(writes.size() == 1);

  writes.tree_replaced(zxid::of(2, 7));
  CHECK(writes.size() == 0);
  const auto later = submit_to(writes, {local_write(4, decide_op{})});
  CHECK(std::get<verdict>(later.rejected.at(0)).after == zxid::of(2, 7));
}

}  // namespace troupe::broadcast::zab
