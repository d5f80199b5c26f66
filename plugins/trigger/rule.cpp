#include "rule.hpp"

#include <array>
#include <utility>

#include <troupe/base/masked_url.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/log.hpp>

#include "core/path_pattern.hpp"
#include "ownership.hpp"
#include "receivers.hpp"
#include "webhook.hpp"

namespace triggers {

void rule::take_definition(api::Rule::Reader given) {
  name = sdk::view_of(given.getName());
  path = sdk::view_of(given.getPath());
  on.clear();
  for (const auto change : {api::Change::CREATED, api::Change::CHANGED, api::Change::DELETED}) {
    bool wanted = given.getOn().size() == 0;
    for (const auto listed : given.getOn())
      wanted = wanted || listed == change;
    if (wanted) on.push_back(change);
  }
  const std::array targets{given.getQueue(), given.getTopic(), given.getJob(), given.getWebhook(),
                           given.getReceiver()};
  int actions = 0;
  for (std::size_t i = 0; i < targets.size(); ++i) {
    if (targets[i].size() == 0) continue;
    kind = static_cast<action>(i);
    target = sdk::view_of(targets[i]);
    ++actions;
  }
  if (actions != 1) {
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     "a rule needs exactly one action: queue, topic, job, webhook or receiver");
  }
  max_attempts = given.getMaxAttempts();
  max_per_minute = given.getMaxPerMinute();
}

void rule::write_status(api::Status::Builder status) const {
  auto definition = status.getRule();
  definition.setName(name);
  definition.setPath(path);
  definition.setOn(kj::arrayPtr(on.data(), on.size()));
  definition.disownQueue();
  definition.disownTopic();
  definition.disownJob();
  definition.disownWebhook();
  definition.disownReceiver();
  if (kind == action::queue) definition.setQueue(target);
  if (kind == action::topic) definition.setTopic(target);
  if (kind == action::job) definition.setJob(target);
  if (kind == action::webhook) definition.setWebhook(target);
  if (kind == action::receiver) definition.setReceiver(target);
  definition.setMaxAttempts(max_attempts);
  definition.setMaxPerMinute(max_per_minute);
  status.setPaused(paused);
  status.setDone(done);
  status.setDropped(dropped);
  status.setGaps(gaps);
  status.setLastError(last_error);
}

troupe::recipe_message rule::message(const settings& options) const {
  std::string_view mount = kind == action::queue   ? options.queues
                           : kind == action::topic ? options.topics
                                                   : options.tasks;
  // A job's failure starts a job of the same scheduler; `path` is MOUNT/jobs/JOB.
  if (announces && kind == action::job) mount = troupe::parent_path(troupe::parent_path(path));
  return {.mount = mount, .target = target, .sender = acting, .is_droppable = true};
}

void check_action(sdk::txn& txn, const settings& options, const rule& of) {
  if (of.kind == action::receiver) {
    if (const auto objection = receiver_objection(txn, options, of); !objection.empty())
      sdk::txn::refuse(troupe::error_code::no_auth, objection);
    if (!options.receivers.contains(of.target))
      sdk::txn::refuse(troupe::error_code::bad_arguments, unknown_receiver(of.target));
  } else if (of.kind != action::webhook) {
    auto message = of.message(options);
    message.check_only = true;
    txn.send(message);
  } else if (of.target.ends_with(troupe::url_mask)) {
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     "the webhook's URL ends in /***, which only stands for a hidden path; write "
                     "the whole URL, or use a receiver");
  } else if (const auto objection = webhook_objection(options, of.target)) {
    sdk::txn::refuse(troupe::error_code::bad_arguments, *objection);
  }
}

sdk::znode rules_parent(sdk::txn& txn) { return txn.private_data() / "rules"; }

sdk::shared_limit rule_limit(sdk::txn& txn) {
  return {"the maximum number of rules", max_rules, rules_parent(txn), txn.mount()};
}

sdk::znode announcements_parent(sdk::txn& txn) { return txn.private_data() / "announcements"; }

sdk::znode rule_record(sdk::txn& txn, std::string_view name) {
  auto record = rules_parent(txn) / name;
  // Earlier releases have let clients use the prefix.
  if (!name.starts_with(announcement_prefix) || txn.find(record)) return record;
  return announcements_parent(txn) / name;
}

namespace {

std::optional<rule> read_rule(sdk::txn& txn, std::string_view name) {
  const auto node = rule_record(txn, name);
  const auto record = sdk::read_record<api::StoredRule>(txn, node);
  if (!record) return std::nullopt;
  const auto stored = **record;
  const auto status = stored.getStatus();
  rule found;
  found.is_stored = true;
  found.announces = troupe::parent_path(node.path()) != rules_parent(txn).path();
  found.take_definition(status.getRule());
  std::vector<troupe::identity> owner;
  for (const auto identity : stored.getOwner())
    owner.push_back({identity.getScheme(), identity.getId()});
  set_owner(txn, found, std::move(owner));
  found.since = stored.getSince();
  found.pending_folder = stored.getPendingFolder();
  found.dead_folder = stored.getDeadFolder();
  found.paused = status.getPaused();
  found.last_error = status.getLastError();
  found.done = status.getDone();
  found.dropped = status.getDropped();
  found.gaps = status.getGaps();
  found.attempts = stored.getAttempts();
  found.retry_at_ms = stored.getRetryAtMs();
  found.minute_start_ms = stored.getMinuteStartMs();
  found.actions_in_minute = stored.getActionsInMinute();
  found.backlog = stored.getBacklog();
  return found;
}

}  // namespace

std::optional<rule> find_rule(sdk::txn& txn, std::string_view name) {
  try {
    auto found = read_rule(txn, name);
    if (found && (found->name != name || (!found->announces && !path_pattern::parse(found->path))))
      found.reset();
    return found;
  } catch (const troupe::decision_refused&) {
    return std::nullopt;  // `list` and the rule's own methods report the corruption.
  } catch (const kj::Exception&) {
    return std::nullopt;
  }
}

std::vector<rule> all_rules(sdk::txn& txn) {
  std::vector<rule> rules;
  for (const auto& name : txn.children(rules_parent(txn), max_rule_znodes))
    if (auto found = find_rule(txn, name)) rules.push_back(*std::move(found));
  return rules;
}

void save_rule(sdk::txn& txn, const rule& changed) {
  const auto node = rule_record(txn, changed.name);
  if (!changed.is_stored && txn.find(node)) txn.put(node, {});  // Replaces a corrupt record.
  sdk::update_record<api::StoredRule>(txn, node, [&](auto record) {
    changed.write_status(record.getStatus());
    auto owner = record.initOwner(static_cast<unsigned>(changed.owner.size()));
    for (unsigned i = 0; i < owner.size(); ++i) {
      owner[i].setScheme(changed.owner[i].scheme);
      owner[i].setId(changed.owner[i].id);
    }
    record.setSince(changed.since);
    record.setPendingFolder(changed.pending_folder);
    record.setDeadFolder(changed.dead_folder);
    record.setAttempts(changed.attempts);
    record.setRetryAtMs(changed.retry_at_ms);
    record.setMinuteStartMs(changed.minute_start_ms);
    record.setActionsInMinute(changed.actions_in_minute);
    record.setBacklog(changed.backlog);
  });
}

void pause_for(sdk::txn& txn, rule& stopped, std::string reason) {
  stopped.paused = std::move(reason);
  txn.after_commit([name = stopped.name, reason = stopped.paused] {
    sdk::log::warning(
        "trigger_paused",
        {{"rule", name},
         {"reason", reason},
         {"do",
          "the rule stays paused until you run `troupe trigger resume NAME`; if its owner cannot "
          "get access, first define it again as an administrator"}});
  });
}

std::string make_event_id(troupe::zxid at, std::uint64_t number) {
  return sdk::sortable_name(at.value, 19) + "-" + sdk::sortable_name(number, 5);
}

sdk::znode events_parent(sdk::txn& txn) { return txn.private_data() / "events"; }

sdk::znode pending_events(sdk::txn& txn, const rule& of) {
  return events_parent(txn) / of.name / ("pending-" + std::to_string(of.pending_folder));
}

sdk::znode dead_letters(sdk::txn& txn, const rule& of) {
  return events_parent(txn) / of.name / ("dead-" + std::to_string(of.dead_folder));
}

}  // namespace triggers
