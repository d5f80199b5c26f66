// Recipes behind the native gateway: calls, capabilities of answers, and what goes wrong.
#include <lock.capnp.h>

#include <troupe/sdk/recipe.hpp>
#include <troupe/sdk/recipe_codec.hpp>

#include "test/unit/rpc/rpc_world.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

/// What the recipe was told.
struct told {
  std::vector<std::uint64_t> sessions, released;
  int cancelled = 0, forgotten = 0, waiting = 0;
  nanoseconds release_takes{0};
  int repeated = 0;
};

/// Speaks the interface of locks, and does little of it: acquire gives a lease at once, or, for the
/// path "/wait", never; claims refuses.
class small_recipe final : public sdk::recipe_actor {
public:
  small_recipe(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
               std::shared_ptr<told> into)
      : recipe_actor(config, home, context), told_(std::move(into)) {
    const auto type = capnp::typeId<api::Locks>();
    serve(type, 0, "acquire", [this](const sdk::recipe_call& call) { acquire(call); });
    serve(type, 8, "claims", [](const sdk::recipe_call&) { throw sdk::bad_call("not here"); });
    serve_page([this](const sdk::recipe_call& call) { answer(call.number, blob{"{}"}); });
  }

private:
  void acquire(const sdk::recipe_call& call) {
    told_->sessions.push_back(call.session.value);
    if (call.is_repeated) ++told_->repeated;
    const auto path = sdk::read_params<api::Locks::AcquireParams>(call.params, [](auto params) {
      return std::string{params.getLocks()[0].getPath().cStr()};
    });
    if (path == "/wait") {
      ++told_->waiting;
      return;
    }
    auto results = sdk::write_results<api::Locks::AcquireResults>(
        [](auto builder, sdk::capability_numbers& numbers) {
          builder.initOutcome().initGranted().setLease(numbers.make<api::Lease>(77));
        });
    answer(call.number, std::move(results.bytes), std::move(results.capabilities));
  }
  void on_cancel(std::uint64_t call) override {
    ++told_->cancelled;
    refuse(call, error_code::operation_timeout, "cancelled");
  }
  void on_forget(std::uint64_t) override { ++told_->forgotten; }
  void on_released(std::uint64_t capability) override {
    told_->released.push_back(capability);
    if (told_->release_takes > nanoseconds{0})
      release_ = after(told_->release_takes, [until = releasing()]() mutable { until.reset(); });
  }

  const std::shared_ptr<told> told_;
  sdk::timer release_;
};

sdk::component_type recipe_type(std::shared_ptr<told> into) {
  sdk::component_type type;
  type.name = "recipe.small";
  type.summary = "Of a test.";
  type.gives = {role::recipe::name, role::recipe::version};
  type.needs = sdk::recipe_needs();
  type.options = sdk::recipe_options();
  type.factory = [into](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<small_recipe>(context.unit, context, into)};
  };
  return type;
}

struct recipe_world : rpc_world {
  explicit recipe_world(std::uint64_t seed, std::shared_ptr<told> into = std::make_shared<told>(),
                        const std::string& options = {}, const std::string& of_gateway = {})
      : rpc_world(seed,
                  of_gateway +
                      " }\n  local: { type: gateway.local }\n  small: { type: recipe.small, mount: "
                      "/small" +
                      options,
                  [into](sdk::catalog& types) { types.add(recipe_type(into)); }),
        heard(std::move(into)) {}

  api::Locks::Client recipe(native_session& by, const char* mount = "/small") {
    auto request = by.session.recipeRequest();
    request.setMount(mount);
    return wait(request.send().then([](auto&& response) {
      CHECK_FALSE(response.hasRefused());
      return response.getRecipe().template castAs<api::Locks>();
    }));
  }
  static auto acquire(api::Locks::Client& from, const char* path) {
    auto request = from.acquireRequest();
    request.initLocks(1)[0].setPath(path);
    return request.send();
  }

  std::shared_ptr<told> heard;
};

}  // namespace

TEST_CASE("native recipes: a call in the name of the session, and a capability in its answer") {
  recipe_world world{1};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto locks = world.recipe(session);
  auto lease = world.wait(recipe_world::acquire(locks, "/a").then([](auto&& response) {
    return response.getOutcome().getGranted().getLease();
  }));
  CHECK(world.heard->sessions == std::vector{session.id});
  world.sim.run_for(1s);
  CHECK(world.heard->released.empty());
  lease = nullptr;
  world.sim.run_for(1s);
  CHECK(world.heard->released == std::vector<std::uint64_t>{77});
}

TEST_CASE("native recipes: every call is a heartbeat of its session") {
  recipe_world world{1};
  const auto on = world.connect();
  auto session = world.open(*on, 1000);
  auto locks = world.recipe(session);
  for (int call = 0; call < 20; ++call) {
    world.wait(recipe_world::acquire(locks, "/a").then([](auto&&) { return true; }));
    world.sim.run_for(300ms);
  }
  CHECK_FALSE(session.seen->ended);
}

TEST_CASE("native recipes: what is not there, and what is wrong, is told") {
  recipe_world world{2};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto request = session.session.recipeRequest();
  request.setMount("/nothing");
  CHECK(world.wait(request.send().then([](auto&& response) {
    return response.getRefused().getCode();
  })) == api::ErrorCode::NO_NODE);
  auto locks = world.recipe(session);
  const auto reason = [&](auto promise) {
    return world.wait(
        promise.then([](auto&&) { return std::string{"no error"}; },
                     [](kj::Exception&& e) { return std::string{e.getDescription().cStr()}; }));
  };
  CHECK(reason(locks.claimsRequest().send()).find("not here") != std::string::npos);
  CHECK(reason(locks.releaseRequest().send()).find("no such method") != std::string::npos);
  world.wait(session.session.closeRequest().send().then([](auto&&) { return true; }));
  CHECK(reason(recipe_world::acquire(locks, "/a")).find("session") != std::string::npos);
}

TEST_CASE("native recipes: as `Recipe` they tell the zxid, and errors with their fields") {
  recipe_world world{4, std::make_shared<told>(), ", max_calls: 1"};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto locks = world.recipe(session);
  const auto ask = [&](std::uint16_t method, const char* path) {
    auto request = locks.castAs<api::Recipe>().callRequest();
    request.setInterface(capnp::typeId<api::Locks>());
    request.setMethod(method);
    request.getParams().initAs<api::Locks::AcquireParams>().initLocks(1)[0].setPath(path);
    return request.send();
  };
  // The recipe hears of it, so whatever it says shows that, too.
  const auto made = world.submit(session, 1, [](operations all) { create(all[0], "/small"); });
  world.wait(ask(0, "/a").then([&](auto&& response) {
    const auto outcome = response.getOutcome();
    CHECK(outcome.getZxid() == made.all().getZxid());
    const auto results = outcome.getResults().template getAs<api::Locks::AcquireResults>();
    CHECK(results.getOutcome().getGranted().hasLease());
    return true;
  }));
  CHECK(world.wait(ask(8, "/a").then([](auto&& response) {
    return response.getOutcome().getRefused().getCode();
  })) == api::ErrorCode::BAD_ARGUMENTS);
  const auto waits = ask(0, "/wait").ignoreResult().eagerlyEvaluate(nullptr);
  world.wait(ask(0, "/a").then([](auto&& response) {
    const auto why = response.getOutcome().getRefused();
    CHECK(why.getCode() == api::ErrorCode::THROTTLED);
    CHECK(why.getPath() == "/small");
    CHECK((why.getLimit() == 1 && why.getSize() == 2));
    return true;
  }));
}

TEST_CASE("native recipes: a recipe learns that a call is a repetition") {
  recipe_world world{5};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto recipe = world.recipe(session).castAs<api::Recipe>();
  for (const bool is_repeated : {false, true}) {
    auto request = recipe.callRequest();
    request.setInterface(capnp::typeId<api::Locks>());
    request.setRepeated(is_repeated);
    auto params = request.getParams().initAs<api::Locks::AcquireParams>();
    params.initCall().setRequestId(is_repeated ? 2 : 1);
    params.initLocks(1)[0].setPath("/a");
    world.wait(request.send().then([](auto&&) { return true; }));
    CHECK(world.heard->repeated == (is_repeated ? 1 : 0));
  }
}

TEST_CASE("native recipes: who has gone on elsewhere is told so") {
  recipe_world world{6};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto locks = world.recipe(session);
  const auto elsewhere = world.connect();
  const auto resumed = world.resume(*elsewhere, session);
  REQUIRE_FALSE(resumed.refused);
  auto request = locks.castAs<api::Recipe>().callRequest();
  request.setInterface(capnp::typeId<api::Locks>());
  request.getParams().initAs<api::Locks::AcquireParams>().initLocks(1)[0].setPath("/a");
  CHECK(world.wait(request.send().then([](auto&& response) {
    return response.getOutcome().getRefused().getCode();
  })) == api::ErrorCode::SESSION_MOVED);
  CHECK(world.heard->sessions.empty());
}

TEST_CASE("native recipes: pages are for those who show them, not for clients") {
  recipe_world world{8};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto request = world.recipe(session).castAs<api::Recipe>().callRequest();
  request.setInterface(role::recipe::page_interface);
  CHECK(world.wait(request.send().then([](auto&& response) {
    return response.getOutcome().getRefused().getCode();
  })) == api::ErrorCode::UNIMPLEMENTED);
}

TEST_CASE("native recipes: a call that is given up is cancelled, one that is cut off forgotten") {
  recipe_world world{3};
  auto on = world.connect();
  auto session = world.open(*on);
  auto locks = world.recipe(session);
  {
    auto given_up = recipe_world::acquire(locks, "/wait").ignoreResult().eagerlyEvaluate(nullptr);
    CHECK(world.sim.run_until([&] { return world.heard->waiting == 1; }, 10s));
  }
  CHECK(world.sim.run_until([&] { return world.heard->cancelled == 1; }, 10s));
  auto cut_off = recipe_world::acquire(locks, "/wait")
                     .ignoreResult()
                     .eagerlyEvaluate([](kj::Exception&&) { /* as it should */ });
  CHECK(world.sim.run_until([&] { return world.heard->waiting == 2; }, 10s));
  on->stream->shutdownWrite();
  CHECK(world.sim.run_until([&] { return world.heard->forgotten == 1; }, 10s));
  CHECK(world.heard->cancelled == 1);
  CHECK(world.heard->released.empty());
}

TEST_CASE("native recipes: what the last message drops is given back, on many seeds") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    recipe_world world{seed};
    const auto on = world.connect();
    auto session = world.open(*on);
    auto locks = world.recipe(session);
    auto lease = world.wait(recipe_world::acquire(locks, "/a").then([](auto&& response) {
      return response.getOutcome().getGranted().getLease();
    }));
    world.sim.run_for(1s);
    lease = nullptr;
    // Lets the message be written while no time passes, so that the end arrives together with it.
    world.sim.run_for(1ns);
    on->stream->shutdownWrite();
    CHECK(world.sim.run_until([&] { return !world.heard->released.empty(); }, 5s));
  }
}

TEST_CASE("native recipes: whose lease is given back at last was not heard then") {
  recipe_world world{5};
  world.heard->release_takes = 3s;
  const auto on = world.connect();
  auto session = world.open(*on, 4'000);
  auto locks = world.recipe(session);
  auto lease = world.wait(recipe_world::acquire(locks, "/a").then([](auto&& response) {
    return response.getOutcome().getGranted().getLease();
  }));
  lease = nullptr;
  auto asked = session.session.keepAliveRequest();
  asked.setReleased(true);
  const auto began = world.sim.now();
  world.wait(asked.send().then([](auto&& response) { return response.getZxid(); }));
  CHECK(world.sim.now() - began >= 3s);
  CHECK(world.sim.run_until([&] { return session.seen->ended.has_value(); }, 3s));
}

TEST_CASE("native recipes: who gets capabilities without end, and drops none, is bounded") {
  recipe_world world{7, std::make_shared<told>(), {}, ", max_held_bytes: 1MiB"};
  const auto on = world.connect();
  auto session = world.open(*on);
  std::vector<capnp::Capability::Client> kept;
  for (int i = 0; i < 3000; ++i) {
    auto request = session.session.recipeRequest();
    request.setMount("/small");
    kept.push_back(request.send().getRecipe());
  }
  CHECK(world.sim.run_until([&] { return on->closed; }, 10s));
}

TEST_CASE("native recipes: a call that waits ends with its session") {
  recipe_world world{8};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto locks = world.recipe(session);
  std::string why;
  const auto waits = recipe_world::acquire(locks, "/wait")
                         .ignoreResult()
                         .catch_([&](kj::Exception&& e) { why = e.getDescription().cStr(); })
                         .eagerlyEvaluate(nullptr);
  REQUIRE(world.sim.run_until([&] { return world.heard->waiting == 1; }, 10s));
  world.sim.run_for(2s);
  CHECK(why.empty());
  world.wait(session.session.closeRequest().send().then([](auto&&) { return true; }));
  CHECK(world.sim.run_until([&] { return !why.empty(); }, 10s));
  CHECK(why.find("the session has ended") != std::string::npos);
  CHECK(world.sim.run_until([&] { return world.heard->cancelled == 1; }, 10s));
}
