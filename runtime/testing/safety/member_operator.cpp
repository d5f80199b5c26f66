#include "runtime/testing/safety/member_operator.hpp"

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/roles/broadcast.hpp>
#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/component_context.hpp>

namespace troupe::test::inline safety {

member_request random_members(const member_list& all, prng& random) {
  member_list next;
  while (next.voters().voters().size() < 3) {
    next = {};
    for (auto [id, entry] : all.members) {
      entry.observer = random.chance(2, 5);
      if (!entry.observer || random.chance(3, 4)) next.members.emplace(id, entry);
    }
  }
  return {member_request::kind::replace, next.lines()};
}

namespace {

class operator_actor final : public sdk::pinned_actor {
public:
  operator_actor(caf::actor_config& config, sdk::reactor_unit& home,
                 sdk::component_context& context, const operator_orders& orders)
      : sdk::pinned_actor(config, home, context.number, context.supervisor), orders_(orders),
        broadcast_(context.wire<role::broadcast::actor>("broadcast")),
        timers_(context.ports.timers), random_(context.ports.entropy.number()) {}

  caf::behavior make_behavior() override {
    return handlers<role::component::actor>(
        [this](const role::component::start&) {
          wait();
          report_ready();
        },
        [this](const role::component::stop&) { finish(); },
        [this](const role::component::report_status& m) {
          supervisor_.send(role::component::status_report{m.token, number_, {}});
        });
  }
  void on_exit() override { timer_.reset(); }

private:
  void wait() {
    timer_ = timers_.after(milliseconds{1 + random_.below(1500)}, [this] {
      send(next_request());
      wait();
    });
  }

  member_request next_request() {
    if (orders_.begun && !orders_.done) {
      return random_.chance(1, 6) ? member_request{member_request::kind::transfer}
                                  : random_members(orders_.all, random_);
    }
    member_list missing;
    for (const auto& [id, entry] : orders_.all.members) {
      if (!orders_.current.members.contains(id))
        missing.members.emplace(id, entry).first->second.observer = true;
    }
    if (missing.members.empty()) return {};
    return {member_request::kind::update, missing.lines(), "",
            static_cast<std::int64_t>(orders_.current.version.value)};
  }

  void send(const member_request& request) {
    write_request write;
    write.who = std::make_shared<std::vector<identity>>(1, identity{"super", ""});
    write.op = to_operation(request);
    broadcast_.send(role::broadcast::submit{{std::move(write)}});
  }

  const operator_orders& orders_;
  const role::broadcast::actor broadcast_;
  sdk::timers& timers_;
  prng random_;
  sdk::timer timer_;
};

}  // namespace

sdk::component_type operator_type(const operator_orders& orders) {
  sdk::component_type type;
  type.name = "test.operator";
  type.summary = "Changes the members at random.";
  type.gives = {"test_operator", 1};
  type.needs = {{"broadcast", {role::broadcast::name, role::broadcast::version}}};
  type.factory = [&orders](sdk::component_context& context) {
    return sdk::component_instance{
        sdk::spawn_pinned<operator_actor>(context.unit, context, orders)};
  };
  return type;
}

}  // namespace troupe::test::inline safety
