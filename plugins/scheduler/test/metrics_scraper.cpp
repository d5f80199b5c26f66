#include "metrics_scraper.hpp"

#include <troupe/roles/overview.hpp>
#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/component_context.hpp>

namespace scheduler_tests {

class metrics_scraper::actor final : public troupe::sdk::pinned_actor {
public:
  actor(caf::actor_config& config, troupe::sdk::reactor_unit& home,
        troupe::sdk::component_context& context, metrics_scraper& owner)
      : pinned_actor(config, home, context.number, context.supervisor), owner_(owner),
        server_(context.deployment.server.value), overview_(context.overview) {}

  caf::behavior make_behavior() override {
    namespace role = troupe::role;
    return handlers<role::component::actor, role::overview::asker>(
        [this](const role::component::start&) {
          owner_.senders_[server_] = [this] {
            overview_.send(role::overview::request{self<role::overview::asker>(), 0, true});
          };
          report_ready();
        },
        [this](const role::overview::report& report) { owner_.page_ = report.metrics; },
        [this](const role::component::stop&) { finish(); },
        [](const role::component::report_status&) { /* The scraper has no status. */ });
  }
  void on_exit() override { owner_.senders_.erase(server_); }

private:
  metrics_scraper& owner_;
  const std::uint32_t server_;
  const troupe::role::overview::actor overview_;
};

troupe::sdk::component_type metrics_scraper::type() {
  return {.name = "test.scraper",
          .summary = "Reads the metrics for tests.",
          .gives = {"scraper", 1},
          .factory = [this](troupe::sdk::component_context& context) {
            return troupe::sdk::component_instance{
                troupe::sdk::spawn_pinned<actor>(context.unit, context, *this)};
          }};
}

void metrics_scraper::request(std::uint32_t server) {
  page_.reset();
  senders_.at(server)();
}

}  // namespace scheduler_tests
