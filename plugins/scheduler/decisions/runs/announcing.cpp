#include "decisions/runs/announcing.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/delegation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/failure_event.hpp"

namespace scheduler {

namespace private_znodes = troupe::private_znodes;

namespace {

/// Between these limits, the delay before another announcement is the time since the run's end.
constexpr duration min_announcing_delay = 1'000, max_announcing_delay = 300'000;

/// The newest definition's `on_failure`, and the identities with which it acts.
struct stored_action {
  std::string triggers;  ///< The mount of the trigger recipe.
  std::string rule;      ///< The name under which that recipe shows undelivered events.
  std::string kind, target;
  std::vector<troupe::identity> owner;
  bool operator==(const stored_action&) const = default;
};

std::string actions_folder(book& with) {
  return with.paths().folder(private_znodes::relative(private_znodes::failure_actions));
}

std::string action_json(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

troupe::blob encode_action(const stored_action& action) {
  auto owner = nlohmann::json::array();
  for (const auto& identity : action.owner)
    owner.push_back(nlohmann::json::array({identity.scheme, identity.id}));
  return troupe::blob{action_json({{"triggers", action.triggers},
                                   {"rule", action.rule},
                                   {"kind", action.kind},
                                   {"target", action.target},
                                   {"owner", owner}})};
}

/// Returns nothing for a job without an action, and an empty action for a corrupt record.
std::optional<stored_action> find_action(book& with, const std::string& job) {
  const auto node = with.tree().node(actions_folder(with) + "/" + job);
  if (!node) return std::nullopt;
  try {
    const auto fields = nlohmann::json::parse(node->data.view());
    const auto text = [&](const char* key) { return fields.at(key).get<std::string>(); };
    stored_action action{text("triggers"), text("rule"), text("kind"), text("target"), {}};
    for (const auto& identity : fields.at("owner")) {
      action.owner.push_back(
          {identity.at(0).get<std::string>(), identity.at(1).get<std::string>()});
    }
    return action;
  } catch (const nlohmann::json::exception&) {
    return stored_action{};
  }
}

std::optional<stored_action> defined_action(book& with, const job_definition& job,
                                            const troupe::identities& definer) {
  const auto& given = job.on_failure;
  const auto& route = with.common().announcements;
  for (const auto& [kind, target] :
       {std::pair{"webhook", &given.webhook}, std::pair{"queue", &given.queue},
        std::pair{"topic", &given.topic}, std::pair{"job", &given.job},
        std::pair{"receiver", &given.receiver}}) {
    if (target->empty()) continue;
    return stored_action{route.mount, "on_failure:" + route.sender + ":" + job.name, kind, *target,
                         definer ? *definer : std::vector<troupe::identity>{}};
  }
  return std::nullopt;
}

troupe::identities owner_identities(const stored_action& action) {
  return std::make_shared<const std::vector<troupe::identity>>(action.owner);
}

/// Without an event, the trigger recipe checks the action and applies it to undelivered events.
void send_action(book& with, const std::string& job, const stored_action& action,
                 const failure_event& event, bool check_only) {
  const auto data =
      action_json(
          {{"path", with.paths().job(job)}, {"kind", action.kind}, {"target", action.target}}) +
      "\n" + event.json;
  with.tree().send(
      {action.triggers, action.rule, event.id, data, owner_identities(action), check_only});
}

/// A job that the end of another job's run can start.
struct started_job {
  std::string name;
  bool after_failure = false;  ///< An `on_failure` lies on the way to it.
  auto operator<=>(const started_job&) const = default;
};

/// Returns the jobs that `from` starts, once `defined` has replaced its stored definition.
std::vector<started_job> started_by(book& with, const started_job& from,
                                    const job_definition& defined) {
  std::vector<started_job> next;
  if (from.name == defined.name) {
    if (!defined.on_failure.job.empty()) next.push_back({defined.on_failure.job, true});
  } else if (const auto action = find_action(with, from.name); action && action->kind == "job") {
    next.push_back({action->target, true});
  }
  if (std::ranges::count(defined.follows, from.name) > 0)
    next.push_back({defined.name, from.after_failure});
  if (with.aside().has_job(with.paths(), from.name)) return next;
  if (const auto* const record = with.job(from.name)) {
    for (const auto& follower : record->followers)
      if (follower != defined.name) next.push_back({follower, from.after_failure});
  }
  return next;
}

/// Every new cycle passes through `defined`. One without an `on_failure` is left to `follow`.
void refuse_failure_cycle(book& with, const job_definition& defined) {
  if (defined.on_failure.job.empty() &&
      (defined.follows.empty() || !with.tree().node(actions_folder(with))))
    return;
  std::map<started_job, started_job> reached_from;
  for (std::deque<started_job> open{started_job{defined.name}}; !open.empty(); open.pop_front()) {
    const auto from = open.front();
    for (const auto& next : started_by(with, from, defined)) {
      if (next.name != defined.name) {
        if (reached_from.try_emplace(next, from).second) open.push_back(next);
        continue;
      }
      if (!next.after_failure) continue;
      auto cycle = defined.name;
      for (auto step = from; step.name != defined.name; step = reached_from.at(step))
        cycle.insert(0, step.name + " -> ");
      refuse(troupe::error_code::bad_arguments,
             troupe::formatted("job \"{}\" could start itself in a loop ({} -> {}); remove an "
                               "`on_failure` or a `follows` from one of these jobs",
                               defined.name, defined.name, cycle));
    }
  }
}

void check_handler_job(book& with, const std::string& handler, const troupe::identities& definer,
                       const std::vector<std::string>& pending) {
  demand_right(with.tree(), with.paths(), definer, right::to_control, {"jobs", handler});
  if (std::ranges::count(pending, handler) > 0) return;
  if (const auto* const record = with.job(handler); record == nullptr || record->deleted)
    refuse(troupe::error_code::no_node,
           troupe::formatted("there is no job \"{}\"; define it first", handler));
}

/// Creates a znode that no client can read or change.
void create_action_node(book& with, const std::string& path, troupe::blob data) {
  troupe::create_op op;
  op.path = path;
  op.data = std::move(data);
  op.acl = {{0, {"world", "anyone"}}};
  must(with.tree().create(std::move(op), {}).error, "create", path);
}

void note_unannounced(book& with, const std::string& job, const std::string& run,
                      std::string reason) {
  ++with.seen.unannounced;
  if (auto* trigger = with.trigger(job)) trigger->incidents.unannounced_at = with.elapsed();
  with.seen.notices.push_back({"scheduler_failure_not_announced", job, run, "", std::move(reason)});
}

/// Hands the run to the trigger recipe. Otherwise, arms the run's timer and returns the reason.
std::optional<std::string> try_announcing(book& with, const std::string& job,
                                          const std::string& run) {
  const auto action = find_action(with, job);
  if (!action) return std::nullopt;
  std::string problem = "its stored `on_failure` is corrupt; define it again";
  if (!action->triggers.empty()) {
    try {
      const auto reader = troupe::acting_identities(with.tree().policy(), action->owner);
      const auto event = describe_failure(with, job, run, reader);
      send_action(with, job, *action, event, false);
      return std::nullopt;
    } catch (const troupe::decision_refused& refusal) {
      problem = refusal.what();
    }
  }
  auto& record = *with.run(job, run);
  const auto delay =
      std::clamp<duration>(with.now() - record.ended, min_announcing_delay, max_announcing_delay);
  arm(with, timer_of(job, run), with.elapsed() + delay, record.timer);
  return problem;
}

}  // namespace

void check_failure_action(book& with, const job_definition& job, const troupe::identities& definer,
                          const std::vector<std::string>& pending) {
  refuse_failure_cycle(with, job);
  const auto action = defined_action(with, job, definer);
  if (!action) return;
  try {
    if (action->triggers.empty())
      refuse(troupe::error_code::bad_arguments, with.common().announcements.problem);
    if (action->kind == "job") check_handler_job(with, action->target, definer, pending);
    send_action(with, job.name, *action, {}, true);
  } catch (const troupe::decision_refused& refusal) {
    throw troupe::decision_refused{
        refusal.error(), troupe::formatted("job \"{}\": on_failure: {}", job.name, refusal.what()),
        refusal.about()};
  }
}

void store_failure_action(book& with, const job_definition& job,
                          const troupe::identities& definer) {
  check_failure_action(with, job, definer);
  const auto action = defined_action(with, job, definer);
  if (action == find_action(with, job.name)) return;
  forget_failure_action(with, job.name);
  if (!action) return;
  for (const auto& parent : {with.paths().folder(private_znodes::root_name), actions_folder(with)})
    if (!with.tree().node(parent)) create_action_node(with, parent, {});
  create_action_node(with, actions_folder(with) + "/" + job.name, encode_action(*action));
  send_action(with, job.name, *action, {}, false);
}

void forget_failure_action(book& with, const std::string& job) {
  const auto path = actions_folder(with) + "/" + job;
  if (with.tree().node(path)) must(with.tree().remove(path, troupe::any_version), "remove", path);
}

void announce_failure(book& with, const std::string& job, const std::string& run) {
  with.seen.notices.push_back(
      {"scheduler_run_failed", job, run, "",
       troupe::formatted("job {} has failed; `troupe tasks explain {} {}` shows the cause", job,
                         job, run)});
  if (const auto problem = try_announcing(with, job, run))
    note_unannounced(with, job, run, *problem + " (the scheduler retries)");
}

void retry_announcement(book& with, const std::string& job, const std::string& run) {
  arm(with, timer_of(job, run), 0, with.run(job, run)->timer);
  if (!is_being_deleted(with, job, run)) try_announcing(with, job, run);
}

}  // namespace scheduler
