// Calls of recipes at any member of an ensemble, while leaders come and go.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/log.hpp>

#include "test/unit/rpc/roaming_client.hpp"
#include "test/unit/rpc/tickets.hpp"

using namespace troupe;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

/// Makes calls with request ids, each until it is answered.
class caller {
public:
  caller(testing::sim_ensemble& world, const std::string& name, std::uint32_t first,
         std::uint64_t wanted, const char* path = "/now")
      : wanted_(wanted), path_(path),
        client_(world, name, first,
                [this](api::Session::Client session) { return go_on(kj::mv(session)); }) {}

  [[nodiscard]] bool done() const { return client_.done(); }
  roaming_client& client() { return client_; }
  [[nodiscard]] const std::vector<std::uint64_t>& tokens() const { return tokens_; }
  [[nodiscard]] const std::vector<std::string>& errors() const { return errors_; }

private:
  kj::Promise<void> go_on(api::Session::Client session) {
    auto request = session.recipeRequest();
    request.setMount("/tickets");
    auto recipe = request.send().getRecipe().castAs<api::Locks>();
    return call(kj::mv(session), kj::mv(recipe));
  }
  kj::Promise<void> call(api::Session::Client session, api::Locks::Client recipe) {
    if (tokens_.size() == wanted_) return kj::READY_NOW;
    auto request = recipe.acquireRequest();
    request.initCall().setRequestId(tokens_.size() + 1);
    request.initLocks(1)[0].setPath(path_);
    return request.send()
        .then(
            [this](auto&& response) {
              tokens_.push_back(response.getOutcome().getGranted().getLocks()[0].getToken());
            },
            [this](kj::Exception&& e) {
              if (e.getType() != kj::Exception::Type::DISCONNECTED)
                errors_.emplace_back(e.getDescription().cStr());
              kj::throwFatalException(kj::mv(e));
            })
        .then([this, session = kj::mv(session), recipe = kj::mv(recipe)]() mutable {
          return call(kj::mv(session), kj::mv(recipe));
        });
  }

  const std::uint64_t wanted_;
  const char* const path_;
  std::vector<std::uint64_t> tokens_;
  std::vector<std::string> errors_;
  roaming_client client_;
};

/// A client at each member.
void call_everywhere(std::uint64_t seed, const testing::sim_ensemble_options& how) {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble world{seed, how};
  REQUIRE(world.start());
  REQUIRE(world.client(1).create("/tickets") == error_code::ok);
  std::vector<std::unique_ptr<caller>> callers;
  for (std::uint32_t i = 0; i < 3; ++i)
    callers.push_back(std::make_unique<caller>(world, "caller" + std::to_string(i), i, 5));
  for (auto& one : callers) {
    REQUIRE(world.run_until([&] { return one->done(); }, 20s));
    CHECK(one->client().connections() == 1);
  }
  // A follower may not have applied the last call yet.
  CHECK(world.client(world.leader().value()).children("/tickets").size() == 15);
  sdk::log::set_level(sdk::log::level::info);
}

}  // namespace

TEST_CASE("native recipes in an ensemble: every member takes calls", "[simulation]") {
  call_everywhere(1, with_tickets());
}

TEST_CASE("native recipes in an ensemble: a gateway beside, which has none, is not in their way",
          "[simulation]") {
  auto how = with_tickets();
  how.components =
      "  native: { type: gateway.rpc, wires: { peer: peers } }\n"
      "  beside: { type: gateway.rpc, listen: \"0.0.0.0:2191\", wires: { peer: peers } }\n"
      "  tickets: { type: recipe.tickets, mount: /tickets, wires: { host: native } }\n";
  call_everywhere(7, how);
}

TEST_CASE("native recipes in an ensemble: what waits is made again at the next leader, by itself",
          "[simulation]") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble world{2, with_tickets()};
  REQUIRE(world.start());
  REQUIRE(world.client(1).create("/tickets") == error_code::ok);
  const auto former = *world.leader();
  // At a follower that stays one, or comes to lead.
  const auto at = former % 3 + 1;
  caller one{world, "caller", at - 1, 1, "/wait"};
  world.run_for(2s);
  CHECK_FALSE(one.done());
  world.crash(former);
  REQUIRE(world.run_until([&] { return world.leader() && *world.leader() != former; }));
  world.run_for(2s);
  CHECK_FALSE(one.done());
  REQUIRE(world.client(at).create("/tickets/go") == error_code::ok);
  REQUIRE(world.run_until([&] { return one.done(); }, 20s));
  CHECK(one.client().connections() == 1);
  sdk::log::set_level(sdk::log::level::info);
}

TEST_CASE("native recipes in an ensemble: a wait ends in its time, whoever leads by then",
          "[simulation]") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble world{4, with_tickets()};
  REQUIRE(world.start());
  REQUIRE(world.client(1).create("/tickets") == error_code::ok);
  const auto former = *world.leader();
  const auto began = world.world().now();
  roaming_client waiter{world, "waiter", former % 3, [](api::Session::Client session) {
                          auto mounted = session.recipeRequest();
                          mounted.setMount("/tickets");
                          auto recipe = mounted.send().getRecipe().castAs<api::Locks>();
                          auto request = recipe.acquireRequest();
                          auto options = request.initCall();
                          options.setRequestId(1);
                          options.setTimeoutMs(20'000);
                          request.initLocks(1)[0].setPath("/wait");
                          return request.send()
                              .ignoreResult()
                              .catch_([](kj::Exception&& why) {
                                if (why.getType() != kj::Exception::Type::FAILED)
                                  kj::throwFatalException(kj::mv(why));
                              })
                              .attach(kj::mv(session));
                        }};
  world.run_for(15s);
  CHECK_FALSE(waiter.done());
  world.crash(former);
  REQUIRE(world.run_until([&] { return waiter.done(); }));
  CHECK(waiter.connections() == 1);
  const auto waited = world.world().now() - began;
  CHECK((waited >= 20s && waited < 25s));
  sdk::log::set_level(sdk::log::level::info);
}

TEST_CASE("native recipes in an ensemble: who has leases comes back when another leads",
          "[simulation]") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble world{3, with_tickets()};
  REQUIRE(world.start());
  REQUIRE(world.client(1).create("/tickets") == error_code::ok);
  const auto former = *world.leader();
  int leases = 0;
  roaming_client holder{
      world, "holder", former % 3, [&](api::Session::Client session) {
        auto mounted = session.recipeRequest();
        mounted.setMount("/tickets");
        auto recipe = mounted.send().getRecipe().castAs<api::Locks>();
        auto request = recipe.acquireRequest();
        request.initCall().setRequestId(1);
        request.initLocks(1)[0].setPath("/now");
        return request.send().then([&leases, session = kj::mv(session)](auto&& response) mutable {
          ++leases;
          kj::Promise<void> never = kj::NEVER_DONE;
          return never.attach(response.getOutcome().getGranted().getLease(), kj::mv(session));
        });
      }};
  REQUIRE(world.run_until([&] { return leases == 1; }));
  world.run_for(5s);
  CHECK(holder.connections() == 1);
  world.crash(former);
  REQUIRE(world.run_until([&] { return leases == 2; }));
  CHECK(holder.sessions() == 1);
  CHECK(world.client(former % 3 + 1).children("/tickets").size() == 1);
  sdk::log::set_level(sdk::log::level::info);
}

TEST_CASE("native recipes in an ensemble: each request is done once, whatever happens",
          "[simulation]") {
  const auto* const asked = std::getenv("TROUPE_SEEDS");
  // A seed takes long, so this test runs a fifth of the requested number.
  const auto seeds = 4 + (asked != nullptr ? std::strtoull(asked, nullptr, 10) / 5 : 0);
  sdk::log::set_level(sdk::log::level::none);
  std::size_t faults = 0;
  int connections = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    INFO("seed " << seed);
    testing::sim_ensemble world{seed, with_tickets()};
    REQUIRE(world.start());
    REQUIRE(world.client(1).create("/tickets") == error_code::ok);
    constexpr std::uint64_t each = 40;
    std::vector<std::unique_ptr<caller>> callers;
    for (std::uint32_t i = 0; i < 4; ++i)
      callers.push_back(std::make_unique<caller>(world, "caller" + std::to_string(i), i % 3, each));
    world.disturb(8s);
    for (int i = 0; i < 100; ++i) {
      world.run_for(100ms);
      if (i % 7 == 0) callers[static_cast<std::size_t>(i / 7 % 4)]->client().leave();
    }
    REQUIRE(world.heal());
    std::set<std::uint64_t> tokens;
    for (auto& one : callers) {
      REQUIRE(world.run_until([&] { return one->done(); }));
      CHECK(one->client().sessions() == 1);
      CHECK(one->errors() == std::vector<std::string>{});
      tokens.insert(one->tokens().begin(), one->tokens().end());
      connections += one->client().connections();
    }
    CHECK(tokens.size() == 4 * each);
    CHECK(world.client(1).children("/tickets").size() == 4 * each);
    faults += world.faults();
  }
  sdk::log::set_level(sdk::log::level::info);
  CHECK(faults > 0);
  CHECK(connections > 8);
}
