// The rules of an auction. A lot closes when it has had no higher bid for the quiet period.
#pragma once

#include <chrono>
#include <cstdint>
#include <iostream>
#include <string>
#include <syncstream>

#include <caf/all.hpp>
#include <nlohmann/json.hpp>
#include <troupe/patterns/stateful.hpp>

namespace groups = troupe::groups;

struct auction {
  std::int64_t price = 0;
  std::string leader;
  bool is_closed = false;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(auction, price, leader, is_closed)

inline groups::entity_rules auction_rules(caf::actor_system& system,
                                          std::chrono::seconds quiet_period) {
  const auto encode = [](const auction& state) { return nlohmann::json(state).dump(); };
  const auto decode = [](const std::string& text) {
    return nlohmann::json::parse(text).get<auction>();
  };
  const auto bid = [quiet_period](groups::context<auction>& lot, const std::string& bidder,
                                  std::int64_t amount) -> caf::expected<std::int64_t> {
    if (lot.state.is_closed) return caf::make_error(caf::sec::invalid_argument, "closed");
    if (amount <= lot.state.price) return caf::make_error(caf::sec::invalid_argument, "too low");
    lot.state.price = amount;
    lot.state.leader = bidder;
    lot.wake_after(quiet_period);
    return amount;
  };
  const auto get_price = [](groups::context<auction>& lot, caf::get_atom) {
    return lot.state.price;
  };
  const auto close = [](groups::context<auction>& lot, groups::wake) {
    lot.state.is_closed = true;
    lot.after_save([&lot] {
      std::osyncstream{std::cout} << lot.key << " sold: " << lot.state.price << std::endl;
    });
  };
  return groups::stateful<auction>(system, {encode, decode}, bid, get_price, close);
}
