// One host of the auctions. An input line is "LOT BIDDER AMOUNT" for a bid, or "LOT" for the price.
#include "auction.hpp"

#include <sstream>

#include <caf/io/middleman.hpp>
#include <troupe/patterns/entities_tcp.hpp>

struct options : caf::actor_system_config {
  options() {
    opt_group{custom_options_, "global"}
        .add(server, "server", "the native address of a Troupe server")
        .add(host, "host", "the name at which the other hosts reach this one")
        .add(tcp.trusted_network, "trusted-network", "only trusted hosts can reach this one")
        .add(quiet_seconds, "quiet-seconds", "a lot closes after this time without a bid");
  }
  std::string server = "127.0.0.1:2190";
  std::string host = "127.0.0.1";
  groups::tcp_settings tcp;
  std::int64_t quiet_seconds = 60;
};

void handle_line(caf::event_based_actor* self, const caf::actor& lots, const std::string& line) {
  const auto print_price = [line](std::int64_t price) {
    std::osyncstream{std::cout} << line << ": " << price << std::endl;
  };
  const auto print_error = [line](const caf::error& error) {
    std::osyncstream{std::cout} << line << ": " << troupe::to_call_error(error).message
                                << std::endl;
  };
  std::string lot;
  std::string bidder;
  std::int64_t amount = 0;
  std::istringstream{line} >> lot >> bidder >> amount;
  if (bidder.empty())
    self->request(lots, caf::infinite, lot, caf::get_atom::value).then(print_price, print_error);
  else
    self->request(lots, caf::infinite, lot, bidder, amount).then(print_price, print_error);
}

void caf_main(caf::actor_system& system, const options& given) {
  const troupe::endpoint servers{given.server};
  const auto rules = auction_rules(system, std::chrono::seconds{given.quiet_seconds});
  const auto network = groups::tcp(system, given.host, 4243, given.tcp);
  const auto lots =
      groups::spawn_entities(system, servers, {.group = "lots", .network = network}, rules);

  for (std::string line; std::getline(std::cin, line);)
    system.spawn(handle_line, lots, line);

  // This host's lots move to the other hosts before the process ends.
  const caf::scoped_actor self{system};
  self->send_exit(lots, caf::exit_reason::user_shutdown);
  self->wait_for(lots);
}

CAF_MAIN(caf::io::middleman)
