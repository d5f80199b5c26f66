// Calls that wait in line, through the real gateways of three simulated servers.
#include <catch2/catch.hpp>

#include <algorithm>
#include <deque>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "runtime/testing/contract/port_client.hpp"
#include "runtime/testing/contract/waiting_order.hpp"
#include "schemas/tickets.capnp.h"

namespace tickets {
namespace {

using namespace std::chrono_literals;
using namespace troupe::testing;
namespace sdk = troupe::sdk;

enum class planted_bug : std::uint8_t {
  none,
  ignores_line,  ///< A small request overtakes a large one.
  stored_line,   ///< The line is in znodes, so a caller that has left stays in it.
  stored_stack,  ///< The same, and the newest call is served first.
};

/// Returns the znode of the call if it is next. It adds the call to the line first.
std::optional<sdk::znode> stored_turn(sdk::txn& txn, const std::string& call, planted_bug bug) {
  const auto waiters = [&] { return txn.children(txn.mount(), 100, "w"); };
  const auto is_own = [&](const std::string& name) {
    return txn.find(txn.mount() / name).value().data.view() == call;
  };
  if (std::ranges::none_of(waiters(), is_own))
    txn.create_sequential(txn.ensure(txn.mount()) / "w-", call);
  const auto next = bug == planted_bug::stored_line ? waiters().front() : waiters().back();
  return is_own(next) ? std::optional{txn.mount() / next} : std::nullopt;
}

void define(sdk::recipe& recipe, planted_bug bug) {
  recipe.serve(&Tickets::Client::supplyRequest, [](sdk::txn& txn, auto params, auto results) {
    sdk::update_record<Stock>(txn, txn.mount() / "stock", [&](auto stock) {
      stock.setFree(stock.getFree() + params.getCount());
      results.setFree(stock.getFree());
    });
  });
  recipe.serve(&Tickets::Client::buyRequest, [bug](sdk::txn& txn, auto params, auto results) {
    const auto node = txn.mount() / "stock";
    const auto found = sdk::read_record<Stock>(txn, node);
    const bool is_short = !found || (*found)->getFree() < params.getCount();
    if (bug == planted_bug::stored_line || bug == planted_bug::stored_stack) {
      const auto turn = stored_turn(txn, std::to_string(params.getCall().getRequestId()), bug);
      if (is_short || !turn) return txn.wait_for(txn.mount());
      txn.remove(*turn);
    } else if (is_short || (bug == planted_bug::none && txn.has_earlier_waiter(node))) {
      return txn.wait_for(node, sdk::wake::one);
    }
    sdk::update_record<Stock>(txn, node, [&](auto stock) {
      stock.setFree(stock.getFree() - params.getCount());
      stock.setSales(stock.getSales() + 1);
      results.setSale(stock.getSales());
    });
  });
}

/// Silences the simulated servers, and has the schema that their ports need.
struct ticket_recipe {
  explicit ticket_recipe(planted_bug bug) {
    sdk::log::set_level(sdk::log::level::none);
    contract.add_types = [bug](sdk::catalog& types) {
      types.add(sdk::recipe_type({.name = "recipe.tickets",
                                  .summary = "Sells tickets.",
                                  .define = [bug](sdk::recipe& recipe) { define(recipe, bug); }}));
    };
    contract.mount = "/tickets";
    contract.component = "type: recipe.tickets";
    contract.samples = {{"buy", call_effect::waits, R"({"count": 1})"},
                        {"supply", call_effect::adds, R"({"count": 1})"},
                        {"supply", call_effect::adds, R"({"count": 2})"}};
    schema = contract_world{contract, 1}.schema();
  }
  ~ticket_recipe() { sdk::log::set_level(sdk::log::level::info); }

  recipe_contract contract;
  std::optional<sdk::recipe_schema> schema;
};

/// Returns the only number in the results.
std::uint32_t number_in(const contract_reply& reply) {
  if (!reply.succeeded) throw std::runtime_error{"a call fails with " + reply.text};
  return static_cast<std::uint32_t>(std::stoul(reply.text.substr(reply.text.find(':') + 1)));
}

/// Buyers at the followers, and a model of what they must get. A violation throws.
class ticket_office {
public:
  static constexpr std::size_t buyer_count = 50;
  struct totals {
    int served = 0, timed_out = 0, cancelled = 0, leader_changes = 0;
  };

  /// The links of one follower take `delay` longer in each direction.
  ticket_office(const ticket_recipe& recipe, std::uint64_t seed, troupe::milliseconds delay)
      : world_(recipe.contract, seed, *recipe.schema), ensemble_(world_.ensemble()),
        client_(make_http_port_client(world_)), random_(seed), delay_(delay),
        slow_member_(follower(0)) {
    for (const auto other : {leader(), follower(1)}) {
      ensemble_.world().network().delay(ensemble_.server(slow_member_).host(),
                                        ensemble_.server(other).host(), delay);
    }
  }

  void run(totals& seen) {
    while (buyers_.size() < buyer_count / 2)
      arrive();
    change_leader(seen);
    while (buyers_.size() < buyer_count || first_waiter() != buyers_.end()) {
      const auto choice = random_.below(20);
      if (choice < 8 && buyers_.size() < buyer_count)
        arrive();
      else if (choice == 8)
        change_leader(seen);
      else if (choice < 11)
        cancel_one();
      else
        supply(1 + random_.below(3));
      expect_rest();
    }
    expect_final_state(seen);
  }

private:
  struct buyer {
    std::uint32_t count = 0, member = 0;
    troupe::monotonic_time deadline;
    std::unique_ptr<port_connection> connection;  ///< Null once the buyer has left.

    [[nodiscard]] bool waits() const { return connection && !connection->reply(); }
    [[nodiscard]] std::uint32_t sale() const {
      return connection && connection->reply() ? number_in(*connection->reply()) : 0;
    }
  };

  std::uint32_t leader() { return ensemble_.leader().value(); }
  std::uint32_t follower(std::uint64_t index) {
    return static_cast<std::uint32_t>((leader() + index) % 3 + 1);
  }
  troupe::monotonic_time now() { return ensemble_.world().now(); }
  std::deque<buyer>::iterator first_waiter() {
    return std::ranges::find_if(buyers_, &buyer::waits);
  }
  /// The tickets that no buyer has received.
  std::uint64_t unsold() const {
    auto left = supplied_;
    for (const auto& entry : buyers_)
      if (entry.sale() != 0) left -= entry.count;
    return left;
  }

  std::unique_ptr<port_connection> start(std::uint32_t member, const std::string& method,
                                         std::uint64_t count, std::int64_t wait_ms) {
    auto call =
        world_.resolve({method, call_effect::adds, R"({"count": )" + std::to_string(count) + "}"});
    call.wait_ms = wait_ms;
    auto connection = client_->connect("client", member);
    connection->send(call);
    return connection;
  }

  void arrive() {
    const auto member = follower(random_.below(2));
    // A call on a slow link reaches the leader after the next call, which cannot overtake it while
    // there are no tickets. Otherwise the next call pauses: a follower's clock lags by the delay.
    const bool may_race =
        !buyers_.empty() && buyers_.back().member == slow_member_ && leader() != slow_member_;
    ensemble_.run_for(10ms + (may_race && unsold() == 0 ? 0ms : 10 * delay_));
    const auto count = static_cast<std::uint32_t>(1 + random_.below(3));
    const troupe::milliseconds wait{random_.chance(1, 5) ? 500 + random_.below(20'000) : 290'000};
    buyers_.push_back({count, member, now() + wait, start(member, "buy", count, wait.count())});
  }

  std::uint32_t supply(std::uint64_t count) {
    let_calls_travel();
    const auto connection = start(leader(), "supply", count, 0);
    if (!ensemble_.run_until([&] { return connection->reply().has_value(); }))
      throw std::runtime_error{"a supply gets no answer"};
    supplied_ += count;
    return number_in(*connection->reply());
  }

  /// A call that is on its way to the next leader can be overtaken, so no ticket may be free.
  void change_leader(totals& seen) {
    while (unsold() > 0) {
      const auto head = first_waiter();
      if (head == buyers_.end()) return;
      supply(head->count - unsold());
      expect_rest();
    }
    let_calls_travel();
    world_.change_leader();
    ensemble_.run_for(1s);
    // An election over slow links can outlast `max_leader_wait`, after which a member ends its
    // calls.
    for (auto& entry : buyers_) {
      const bool has_ended = entry.connection && entry.connection->reply();
      if (delay_ > 0ms && has_ended && !entry.connection->reply()->succeeded)
        entry.connection.reset();
    }
    ++seen.leader_changes;
  }

  /// A buyer whose turn comes while its cancellation travels would get tickets.
  void cancel_one() {
    while (std::ranges::any_of(buyers_, [&](const buyer& entry) {
      return entry.waits() && entry.deadline < now() + 1s;
    })) {
      ensemble_.run_for(100ms);
      expect_rest();
    }
    auto chosen = first_waiter();
    if (chosen == buyers_.end()) return;
    if (random_.chance(1, 2))
      chosen += static_cast<std::ptrdiff_t>(
          random_.below(static_cast<std::uint64_t>(buyers_.end() - chosen)));
    if (chosen->waits()) chosen->connection.reset();
    let_calls_travel();
  }

  void let_calls_travel() { ensemble_.run_for(20ms + 10 * delay_); }

  /// Runs the servers until the first waiter needs more tickets than there are.
  void expect_rest() {
    std::string problem;
    const auto is_at_rest = [&] {
      const auto head = first_waiter();
      if (head == buyers_.end()) return true;
      const bool is_overtaken = std::any_of(head, buyers_.end(), std::mem_fn(&buyer::sale));
      const bool is_late = head->deadline + 5s < now();
      if (!is_overtaken && !is_late && head->count > unsold()) return true;
      problem = "buyer " + std::to_string(head - buyers_.begin()) +
                (is_overtaken ? " is overtaken"
                              : (is_late ? " outlasts its timeout" : " waits in its turn"));
      return false;
    };
    for (const auto end = now() + 3s; !is_at_rest(); ensemble_.run_for(5ms))
      if (now() > end) throw std::runtime_error{problem};
  }

  void expect_final_state(totals& seen) {
    std::uint32_t sales = 0;
    for (const auto& entry : buyers_) {
      if (entry.sale() != 0 && entry.sale() != ++sales)
        throw std::runtime_error{"sale " + std::to_string(sales) + " is out of order"};
      ++(entry.sale() != 0 ? seen.served : (entry.connection ? seen.timed_out : seen.cancelled));
    }
    if (supply(0) != unsold()) throw std::runtime_error{"a buyer that has left got tickets"};
    world_.require_healthy();
  }

  contract_world world_;
  sim_ensemble& ensemble_;
  const std::unique_ptr<port_client> client_;
  troupe::prng random_;
  const troupe::milliseconds delay_;
  const std::uint32_t slow_member_;
  std::deque<buyer> buyers_;  ///< In the order of their arrival.
  std::uint64_t supplied_ = 0;
};

}  // namespace

TEST_CASE("fifty callers are served in their order, whatever ends or changes", "[simulation]") {
  const auto delay = GENERATE(as<troupe::milliseconds>{}, 0ms, 150ms);
  const ticket_recipe recipe{planted_bug::none};
  ticket_office::totals seen;
  for (std::uint64_t seed = 1; seed <= seed_count(20); ++seed) {
    INFO("seed " << seed << ", delay " << delay.count() << " ms");
    REQUIRE_NOTHROW(ticket_office{recipe, seed, delay}.run(seen));
  }
  CHECK(std::min({seen.served, seen.timed_out, seen.cancelled, seen.leader_changes}) > 0);
}

TEST_CASE("the fifty callers notice a handler that ignores the line", "[simulation]") {
  const ticket_recipe recipe{planted_bug::ignores_line};
  const auto run_seeds = [&] {
    ticket_office::totals seen;
    for (std::uint64_t seed = 1; seed <= 5; ++seed)
      ticket_office{recipe, seed, 0ms}.run(seen);
  };
  CHECK_THROWS_WITH(run_seeds(), Catch::Contains("is overtaken"));
}

TEST_CASE("a call that is cancelled during a leader change gets nothing", "[simulation]") {
  const ticket_recipe recipe{planted_bug::none};
  contract_world world{recipe.contract, 1, *recipe.schema};
  auto& ensemble = world.ensemble();
  const auto client = make_native_port_client(world), supplier = make_http_port_client(world);
  const auto leader = ensemble.leader().value(), follower = leader % 3 + 1;
  const auto supply = [&](const std::string& params) {
    const auto connection = supplier->connect("client", follower);
    connection->send(world.resolve({"supply", call_effect::adds, params}));
    REQUIRE(ensemble.run_until([&] { return connection->reply().has_value(); }));
    return number_in(*connection->reply());
  };
  const auto connection = client->connect("client", follower);
  REQUIRE(ensemble.run_until([&] { return connection->is_open(); }));
  supply(R"({"count": 1})");
  ensemble.isolate(leader);
  auto call = world.resolve({"buy", call_effect::waits, R"({"count": 1})"});
  call.wait_ms = 60'000;
  connection->send(call);
  ensemble.run_for(20ms);
  connection->cancel();
  world.change_leader();
  CHECK(supply(R"({"count": 0})") == 1);
}

TEST_CASE("the contract finds a line that is out of order, or keeps a caller", "[simulation]") {
  const auto found_with = [](planted_bug bug) {
    const ticket_recipe recipe{bug};
    return waiting_order_violations(recipe.contract, *recipe.schema, 1);
  };
  using lines = std::vector<std::string>;
  CHECK(found_with(planted_bug::none) == lines{});
  CHECK(found_with(planted_bug::stored_stack) ==
        lines{"waiting order: buy: after supply, a call has succeeded while an earlier one still "
              "waits"});
  CHECK(found_with(planted_bug::stored_line) ==
        lines{"departed caller: buy: after supply, 0 calls have succeeded instead of 1, so a "
              "caller that has left takes something or blocks the line"});
  const auto overtaken = found_with(planted_bug::ignores_line);
  REQUIRE(overtaken.size() == 1);
  CHECK_THAT(overtaken[0], Catch::StartsWith("newcomer: buy: after supply, a new call has"));
}

}  // namespace tickets
