#include "test/simulation/accidents/status_probe.hpp"

#include <chrono>
#include <optional>
#include <utility>

#include <troupe/roles/overview.hpp>
#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/component_context.hpp>

namespace troupe::test::accidents {

struct status_probe::state {
  role::overview::actor overview;  ///< Null while the server is down.
  role::overview::asker asker;
  std::optional<role::overview::report> report;
};

class status_probe::probe_actor final : public sdk::pinned_actor {
public:
  probe_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
              std::shared_ptr<state> shared)
      : sdk::pinned_actor(config, home, context.number, context.supervisor),
        state_(std::move(shared)), overview_(context.overview) {}

  caf::behavior make_behavior() override {
    return handlers<role::component::actor, role::overview::asker>(
        [this](role::overview::report& report) { state_->report = std::move(report); },
        [this](const role::component::start&) {
          state_->overview = overview_;
          state_->asker = self<role::overview::asker>();
          report_ready();
        },
        [this](const role::component::stop&) { finish(); },
        [this](const role::component::report_status& request) {
          supervisor_.send(role::component::status_report{request.token, number_, {}});
        });
  }

  void on_exit() override {
    overview_.reset();
    *state_ = {};
  }

private:
  const std::shared_ptr<state> state_;
  role::overview::actor overview_;
};

status_probe::status_probe() : state_(std::make_shared<state>()) {}

sdk::component_type status_probe::type() const {
  return {.name = "test.status",
          .summary = "Passes the server's status to a test.",
          .gives = {"test_status", 1},
          .factory = [shared = state_](sdk::component_context& context) {
            return sdk::component_instance{
                sdk::spawn_pinned<probe_actor>(context.unit, context, shared)};
          }};
}

std::optional<role::overview::report> status_probe::report(testing::simulation& world,
                                                           bool with_metrics) {
  if (!state_->overview) return {};
  state_->report.reset();
  state_->overview.send(role::overview::request{state_->asker, 0, with_metrics});
  world.run_until([&] { return state_->report || !state_->overview; }, std::chrono::seconds{10});
  return state_->report;
}

std::string status_probe::read(testing::simulation& world, const std::string& key) {
  if (!report(world)) return {};
  for (const auto& component : state_->report->components) {
    for (const auto& [name, value] : component.facts) {
      if (name == key) return value;
    }
  }
  return {};
}

}  // namespace troupe::test::accidents
