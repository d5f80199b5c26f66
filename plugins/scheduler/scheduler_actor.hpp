/// The scheduler's component.
#pragma once

#include <cstdint>
#include <memory>

#include "leader/term_context.hpp"
#include "monitoring/job_monitor.hpp"

namespace scheduler {

class alert_sender;
class leader_term;

/// Declares the interface Scheduler, and forwards all events to the current term.
class scheduler_actor final : public actor_port {
public:
  scheduler_actor(caf::actor_config& config, troupe::sdk::reactor_unit& home,
                  troupe::sdk::component_context& context);
  ~scheduler_actor() override;

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "recipe.scheduler"; }

protected:
  void on_leader(bool leading) override;
  void on_change(const troupe::sdk::recipe_change& change) override;
  void on_policy_change() override;
  void on_cancel(std::uint64_t call) override;
  void on_forget(std::uint64_t call) override;
  void add_facts(status_facts& facts) override;

private:
  void declare_mount();
  void end_term();

  shared_settings shared_;
  const numbers metrics_;
  job_monitor monitor_;
  std::unique_ptr<alert_sender> alerts_;  ///< Null without the option `alerts`.
  std::unique_ptr<leader_term> term_;     ///< Null unless this server leads.
};

}  // namespace scheduler
