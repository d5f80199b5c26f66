#include "scheduler_actor.hpp"

#include <troupe/base/znode_path.hpp>

#include "decisions/calls/guard.hpp"
#include "decisions/sources/events.hpp"
#include "decisions/workers/restoring.hpp"
#include "leader/leader_term.hpp"
#include "monitoring/alerts.hpp"

namespace scheduler {

namespace private_znodes = troupe::private_znodes;

scheduler_actor::scheduler_actor(caf::actor_config& config, troupe::sdk::reactor_unit& home,
                                 troupe::sdk::component_context& context)
    : actor_port(config, home, context),
      shared_(mount(), context,
              [this](std::function<void()> callback) { return after({}, std::move(callback)); }),
      metrics_(context),
      monitor_(context.metrics,
               static_cast<std::size_t>(context.options.integer("max_job_metrics"))) {
  if (context.options.has("alerts"))
    alerts_ = std::make_unique<alert_sender>(context.options.text("alerts"), mount(), context);
  declare_mount();
  on_restore([paths = layout{mount()}](troupe::decision_tree& tree,
                                       const troupe::restore_info& restore,
                                       const std::string& position) {
    const settings common{paths, {}, {}};
    book with{tree, common, tree.next_zxid().value};
    auto next = handle_restore(with, restore, position);
    commit_decision(with);
    return next;
  });
  for (const auto& served : scheduler_methods()) {
    serve(served.method, [this, &served](const troupe::sdk::recipe_call& call) {
      if (term_) return term_->calls().add(call, served);
      refuse(call.number, troupe::error_code::not_leader, "the scheduler has not started; retry");
    });
  }
}

scheduler_actor::~scheduler_actor() = default;

void scheduler_actor::declare_mount() {
  // Clients that walk the mount could not read the logs in it.
  hide_child(std::string{private_znodes::root_name});
  use_retry_store();
  check_permissions_in_handlers();
  for (const auto* const parts : {"runs", "events", "history", "triggers"})
    alias_grants(parts, "jobs");
  alias_grants("inbox", "workers");
  support_quotas(
      {{.parent = "inbox", .objects = "workers", .finish_work = true},
       {.parent = private_znodes::relative(private_znodes::logs), .objects = "jobs", .slash = '.'},
       {private_znodes::relative_data(backlogs_znode), "jobs"},
       {private_znodes::relative(private_znodes::failure_actions), "jobs"}});
  declare_object_kinds({"jobs", "workers", "pools", "once"});
  guard(std::make_shared<const nodes_guard>(layout{mount()}, context().options.boolean("protect"),
                                            shared_.snapshot()->logins,
                                            shared_.snapshot()->keep_runs));
}

caf::behavior scheduler_actor::make_behavior() {
  const caf::message_handler own{[this](const troupe::role::overview::report& report) {
    if (term_) term_->calls().on_overview(report);
  }};
  return own.or_else(caf::message_handler{actor_port::make_behavior().as_behavior_impl()});
}

void scheduler_actor::on_exit() {
  end_term();
  alerts_.reset();
  actor_port::on_exit();
}

void scheduler_actor::on_leader(bool leading) {
  end_term();
  if (!leading) return;
  term_ = std::make_unique<leader_term>(term_context{*this, shared_, metrics_, layout{mount()}},
                                        monitor_, alerts_.get());
}

/// The base class answers the calls that were waiting.
void scheduler_actor::end_term() {
  term_.reset();
  shared_.end_term();
  monitor_.clear();
  metrics_.show({});
  metrics_.oldest.set(0.0);
  metrics_.set_aside.set(0.0);
}

void scheduler_actor::on_change(const troupe::sdk::recipe_change& change) {
  if (term_) term_->on_change(change);
}

void scheduler_actor::on_policy_change() {
  if (term_) term_->on_policy_change();
}

void scheduler_actor::on_cancel(std::uint64_t call) {
  if (term_ && term_->remove_call(call))
    refuse(call, troupe::error_code::operation_timeout, "cancelled");
}

void scheduler_actor::on_forget(std::uint64_t call) {
  if (term_) term_->remove_call(call);
}

void scheduler_actor::add_facts(status_facts& facts) {
  if (term_) return term_->add_facts(facts);
  facts.emplace_back("workers_polling", "0");
  facts.emplace_back("runs_awaited", "0");
  facts.emplace_back("reports_waiting", "0");
  monitor_.add_findings(facts, context().ports.clock.now());
  monitor_.add_quarantine_finding(facts, 0, {});
}

}  // namespace scheduler
