/// The calls of clients: each is one decision.

#include <algorithm>
#include <utility>

#include <troupe/client/find_mount.hpp>
#include <troupe/sdk/call_record.hpp>

#include "decisions/calls/asked.hpp"
#include "scheduler_actor.hpp"

namespace scheduler {

using troupe::sdk::bad_call;
using troupe::sdk::recipe_call;

namespace {

constexpr std::int64_t longest_poll_ms = 60'000;
/// An overview scans all jobs, so definitions share its result. A reload can outdate that.
constexpr troupe::milliseconds route_lifetime{10'000};

/// Chooses the trigger component with the default name, or else the only one.
announcement_route route_in(const troupe::role::overview::report& report, std::string sender) {
  std::vector<troupe::client::mount> mounts;
  for (const auto& component : report.components) {
    for (const auto& [option, value] : component.options)
      if (component.type == "recipe.trigger" && option == "mount")
        mounts.push_back({value, component.name, component.type});
  }
  if (const auto chosen = troupe::client::find_mount(mounts, {"triggers", "recipe.trigger"}, {}))
    return {std::move(sender), *chosen};
  return {std::move(sender),
          {},
          mounts.empty()
              ? "no component has the type recipe.trigger; in the deployment file, add `trigger` "
                "to `plugins`, and `triggers: { type: recipe.trigger, mount: /troupe/triggers }` "
                "to `components`"
              : "several components have the type recipe.trigger; in the deployment file, name "
                "one of them `triggers`"};
}

/// The results of a call, and what was done for it.
struct call_reply {
  troupe::blob bytes;
  tally seen = {};
  bool waits = false;  ///< A bulk operation is unfinished, or a poll has found nothing new.
};

/// The decision of every call. A retry gets its stored results instead of running the handler.
call_reply run_call(troupe::decision_tree& tree, const settings& common, const served_call& served,
                    const recipe_call& call, const call_plan& plan) {
  const asked_call asked{call.session, served.keeps_results ? plan.request_id : 0};
  call_reply reply;
  troupe::sdk::call_record record{tree, common.paths.root(), served.method, call};
  auto before = served.writes ? record.recall() : std::nullopt;
  if (!before) before = answered_before(tree, common.paths, asked);
  if (before) {
    reply.bytes = std::move(*before);
  } else {
    const auto grant = demand_right(tree, common.paths, call.who, served.needs, plan.object);
    if (plan.adds_work) tree.spare_reserve();
    book with{tree, common, call.number};
    call_context in{with, call};
    try {
      reply.bytes = served.run(in);
    } catch (const bad_call& wrong) {
      refuse(troupe::error_code::bad_arguments, wrong.what());
    }
    with.commit();
    // A method that is idempotent anyway needs a record only for a key that its client has sent.
    const bool has_key = call.scope && call.scope != troupe::retry_scope::member;
    // A delayed `register` would undo the worker's next one.
    if (served.keeps_results || served.needs == right::to_work || (served.writes && has_key))
      record.remember(reply.bytes, {}, {&grant, 1});
    if (record.has_older_members()) remember_answer(tree, common.paths, asked, reply.bytes);
    reply.seen = std::move(with.seen);
    reply.waits = in.unchanged;
  }
  if (plan.awaits)
    reply.waits = tree.node(common.paths.bulk(plan.awaits->job, plan.awaits->run)).has_value();
  return reply;
}

}  // namespace

void scheduler_actor::serve_all() {
  use_retry_store();
  check_permissions_in_handlers();
  for (const auto* const parts : {"runs", "events", "history", "triggers"})
    alias_grants(parts, "jobs");
  alias_grants("inbox", "workers");
  support_quotas({{.parent = "inbox", .objects = "workers", .finish_work = true},
                  {.parent = ".sdk/logs", .objects = "jobs", .slash = '.'},
                  {".sdk/failure-actions", "jobs"}});
  declare_object_kinds({"jobs", "workers", "pools", "once"});
  for (const auto& served : scheduler_methods())
    serve(served.method, [this, how = &served](const recipe_call& call) { handle(call, how); });
}

void scheduler_actor::await_zone(const recipe_call& call, method how, const std::string& zone) {
  awaits_zone_ = true;
  early_.emplace_back(call, how);
  learn_zones({zone}, [this, number = call.number](const std::vector<std::string>& problems) {
    awaits_zone_ = false;
    for (const auto& held : std::exchange(early_, {})) {
      if (held.first.number == number && !problems.empty())
        refuse(number, troupe::error_code::bad_arguments, problems.front());
      else
        go_on_with(held.first.number, [&] { handle(held.first, held.second); });
    }
  });
}

void scheduler_actor::handle(const recipe_call& call, method how) {
  // A run may end with it, and the next one may begin by a schedule in a zone that is not read yet.
  if (!ready_ || awaits_zone_) return void(early_.emplace_back(call, how));
  try {
    const planned_call planned{call, how, how->plan(call.params)};
    if (!zones_->contains(planned.plan.zone)) return await_zone(call, how, planned.plan.zone);
    audit_as(call.number, planned.plan.object.path(paths_));
    numbers_.reports.add(planned.plan.reports);
    if (planned.plan.announces_failures) return find_triggers(planned);
    planned.plan.polling_worker.empty() ? decide(planned) : poll(planned);
  } catch (const bad_call& wrong) {
    refuse(call.number, troupe::error_code::bad_arguments, wrong.what());
  }
}

auto scheduler_actor::decision_for(const planned_call& planned) {
  return [with_all = common(), planned](troupe::decision_tree& tree) {
    return run_call(tree, *with_all, *planned.served, planned.call, planned.plan);
  };
}

void scheduler_actor::decide(const planned_call& planned) {
  transact(planned.served->method.name, decision_for(planned),
           [this, planned](const troupe::sdk::decided<call_reply>& outcome) {
             const auto number = planned.call.number;
             if (outcome.value == nullptr) {
               // A hard quota's error names the quota's path, which may be that of a healthy job.
               const bool exceeds_quota =
                   outcome.error == troupe::error_code::quota_exceeded && outcome.about.size != 0;
               if (!exceeds_quota && put_aside(outcome.error, outcome.why, outcome.about.path))
                 return decide(planned);
               return refuse(number, outcome.error, outcome.why);
             }
             tell(outcome.value->seen);
             if (!outcome.value->waits) return answer(number, outcome.value->bytes);
             note_effect(number);
             bulk_.add_call({number, planned.plan.awaits.value(), outcome.value->bytes});
             pump();
           });
}

void scheduler_actor::find_triggers(const planned_call& planned) {
  if (!announcements_.mount.empty() && context().ports.clock.now() < route_expiry_)
    return decide(planned);
  const auto number = planned.call.number;
  awaiting_overview_.emplace(number, planned);
  if (!context().overview) {
    troupe::role::overview::report empty;
    empty.token = number;
    return take_overview(empty);
  }
  context().overview.send(
      troupe::role::overview::request{self<troupe::role::overview::asker>(), number, false});
}

void scheduler_actor::take_overview(const troupe::role::overview::report& report) {
  const auto waiting = awaiting_overview_.extract(report.token);
  if (waiting.empty()) return;
  announcements_ = route_in(report, context().name);
  route_expiry_ = context().ports.clock.now() + route_lifetime;
  common_.reset();
  go_on_with(report.token, [&] { decide(waiting.mapped()); });
}

// ---------------------------------------------------- workers that wait for something

void scheduler_actor::poll(const planned_call& planned) {
  const auto number = planned.call.number;
  const auto timeout_ms = planned.plan.timeout_ms;
  const auto wait = std::min(timeout_ms < 0 ? longest_poll_ms : timeout_ms, longest_poll_ms);
  if (!require_grants(number, {{planned.plan.object.path(paths_), troupe::grant_write}})) return;
  auto& waiting = polls_[number];
  waiting.what = planned;
  if (wait > 0) {
    waiting.limit = after(troupe::milliseconds{wait}, [this, number] { look_again(number, true); });
  }
  look_again(number, wait <= 0);
}

/// Answers if there is something new, or if this is the `last` time to look. What changes while it
/// looks is seen by one more look: a worker may get hundreds of tasks at once.
void scheduler_actor::look_again(std::uint64_t call, bool last) {
  const auto found = polls_.find(call);
  if (found == polls_.end()) return;
  found->second.last = found->second.last || last;
  found->second.again = found->second.looking;
  if (std::exchange(found->second.looking, true)) return;
  transact(
      "poll", decision_for(found->second.what),
      [this, call](const troupe::sdk::decided<call_reply>& outcome) {
        const auto waiting = polls_.find(call);
        if (waiting == polls_.end()) return;
        waiting->second.looking = false;
        if (outcome.value == nullptr) {
          polls_.erase(waiting);
          return refuse(call, outcome.error, outcome.why);
        }
        if (outcome.value->waits) {
          if (waiting->second.again) return look_again(call, false);
          if (!waiting->second.last) return;
        }
        polls_.erase(waiting);
        answer(call, outcome.value->bytes);
      });
}

/// A worker may have gained the permission for waiting tasks.
void scheduler_actor::on_policy_change() {
  assign_ = true;
  if (leads()) survey_soon();  // Access control decides whether findings name jobs.
  pump();
}

void scheduler_actor::on_cancel(std::uint64_t call) {
  const auto early =
      std::erase_if(early_, [&](const auto& one) { return one.first.number == call; });
  if (polls_.erase(call) > 0 || awaiting_overview_.erase(call) > 0 || early > 0 ||
      bulk_.remove_call(call))
    refuse(call, troupe::error_code::operation_timeout, "cancelled");
}

void scheduler_actor::on_forget(std::uint64_t call) {
  polls_.erase(call);
  awaiting_overview_.erase(call);
  bulk_.remove_call(call);
  std::erase_if(early_, [&](const auto& one) { return one.first.number == call; });
}

}  // namespace scheduler
