// Tests the auction's rules without a server.
#define CAF_SUITE auction
#include <caf/test/dsl.hpp>
#include <caf/test/unit_test_impl.hpp>
#include <troupe/patterns/entity_tester.hpp>

#include "auction.hpp"

using namespace std::chrono_literals;

CAF_TEST(a_lot_closes_a_minute_after_its_last_saved_bid) {
  caf::actor_system_config config;
  caf::actor_system system{config};
  groups::entity_tester lots{auction_rules(system, 1min)};

  CAF_CHECK(lots.request("vase", "ann", std::int64_t{10}));
  lots.advance(59s);
  CAF_CHECK(lots.request("vase", "bob", std::int64_t{20}));
  lots.advance(59s);

  lots.fail_next_save("vase");
  CAF_CHECK(!lots.request("vase", "eve", std::int64_t{30}));
  const auto price = lots.request<std::int64_t>("vase", caf::get_atom::value);
  CAF_CHECK_EQUAL(*price, 20);

  lots.advance(1s);
  CAF_CHECK_EQUAL(lots.state("vase"), R"({"is_closed":true,"leader":"bob","price":20})");
}
