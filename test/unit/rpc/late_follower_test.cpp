// What a recipe answers is in the tree of the client's own server before the client hears of it.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/roles/tree.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/testing/safety/proxy.hpp"
#include "test/unit/rpc/roaming_client.hpp"
#include "test/unit/rpc/tickets.hpp"

using namespace troupe;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

/// By member: how late its tree hears of what is committed.
using delays = std::map<std::uint32_t, nanoseconds>;

class late_tree final : public proxy<late_tree, role::tree::actor> {
public:
  late_tree(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
            caf::strong_actor_ptr inner, std::shared_ptr<const delays> by_member)
      : proxy(config, home, context, std::move(inner)), timers_(context.ports.timers),
        delays_(std::move(by_member)), member_(context.deployment.server.value) {}

  using proxy::take;
  void take(role::tree::deliver& message) {
    const auto delay = delays_->find(member_);
    if (delay == delays_->end()) return forward(message);
    waiting_.push_back(std::move(message));
    if (timer_) return;
    timer_ = timers_.after(delay->second, [this] {
      timer_.reset();
      for (auto& one : std::exchange(waiting_, {}))
        forward(one);
    });
  }
  void on_exit() override {
    timer_.reset();
    proxy::on_exit();
  }

private:
  sdk::timers& timers_;
  const std::shared_ptr<const delays> delays_;
  const std::uint32_t member_;
  std::vector<role::tree::deliver> waiting_;
  sdk::timer timer_;
};

testing::sim_ensemble_options with_late_trees(std::shared_ptr<const delays> by_member) {
  auto options = with_tickets();
  options.add = [add = options.add, by_member](sdk::catalog& types) {
    add(types);
    // The ensemble's deployments name the real type.
    auto& tree = const_cast<sdk::component_type&>(*types.find("tree.znode"));  // NOLINT
    tree.factory = [real = tree.factory, by_member](sdk::component_context& context) {
      auto inner = real(context).actor;
      return sdk::component_instance{
          sdk::spawn_pinned<late_tree>(context.unit, context, std::move(inner), by_member)};
    };
  };
  return options;
}

/// How many nodes the session's server shows below the mount.
kj::Promise<std::size_t> tickets_seen(api::Session::Client session) {
  auto request = session.submitRequest();
  request.initOperations(1)[0].initChildren().setPath("/tickets");
  return request.send().then([](auto&& response) -> std::size_t {
    return response.getOutcomes().getEach()[0].getChildren().getNames().size();
  });
}

}  // namespace

TEST_CASE("native recipes in an ensemble: who was answered sees it at its own server",
          "[simulation]") {
  sdk::log::set_level(sdk::log::level::none);
  const auto late = std::make_shared<delays>();
  testing::sim_ensemble world{1, with_late_trees(late)};
  REQUIRE(world.start());
  REQUIRE(world.client(1).create("/tickets") == error_code::ok);
  const auto follower = *world.leader() % 3 + 1;
  (*late)[follower] = 300ms;
  std::optional<std::size_t> seen;
  roaming_client one{world, "caller", follower - 1, [&](api::Session::Client session) {
                       return take_ticket(session, 1)
                           .then(
                               [session](auto&&) mutable { return tickets_seen(kj::mv(session)); })
                           .then([&](std::size_t count) { seen = count; });
                     }};
  REQUIRE(world.run_until([&] { return one.done(); }, 20s));
  CHECK(seen == 1);
  CHECK(one.connections() == 1);
  sdk::log::set_level(sdk::log::level::info);
}
